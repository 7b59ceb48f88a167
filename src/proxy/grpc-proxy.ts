// `etcd grpc-proxy start`: puts the proxy together from its flags.

import { answerPages, type HttpListener } from "../api/index.ts";
import { type Flags, type Invocation, UsageError } from "../cli/index.ts";
import { methods, parseEndpoint } from "../client/index.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { loadServices } from "../proto/index.ts";
import { Channel } from "../rpc/client/index.ts";
import { type Method, type RemoteEnd, type RpcLimits, RpcServer } from "../rpc/index.ts";
import { createHttp1Server, type ListenerOptions, type TlsContexts } from "../tls/index.ts";
import { checkEndpoints, findEndpoints, isLoop, listenFor, splitAddress } from "./addresses.ts";
import { Endpoints } from "./endpoints.ts";
import { delayMs, refuseLeftOut } from "./flags.ts";
import { type Drain, defaultLimitFlags, type ProxyHost } from "./host.ts";
import { advertised, followMembers } from "./member-list.ts";
import { namespaced } from "./namespace.ts";
import { proxyPages } from "./pages.ts";
import { relayed } from "./relay.ts";
import { type DialMember, memberDialer, tlsForClients } from "./tls-flags.ts";
import { type Upstream, UpstreamCall } from "./upstream.ts";
import { Merger } from "./watch/merger.ts";
import { WatchRelay } from "./watch/relay.ts";

/** Quoin's own services are left out, because they know no namespace. */
const etcdServices = /^\/(etcdserverpb|v3lockpb|v3electionpb)\./;
const headersTimeoutMs = 10_000;
/** Shorter than the three election timeouts after which etcd ends a feed that has no leader. */
const feedProgressMs = 2000;
/** How many endpoints the limit on clients allows for, if the member list may add some. */
const syncedEndpoints = 5;

export async function startGrpcProxy(invocation: Invocation, host: ProxyHost): Promise<Drain> {
  const { flags } = invocation;
  refuseLeftOut(flags);
  if (flags.bool("debug")) host.logger.level = "debug";
  const where = splitAddress(flags.string("listen-addr"), "listen-addr");
  const tls = await tlsForClients(flags, where.host, host);
  const metricsAt = metricsAddress(flags.string("metrics-addr"), tls);
  const limits = limitsOf(flags, host);
  const syncMs = delayMs(flags, "endpoints-auto-sync-interval");
  const dial = memberDialer(flags, host);
  const endpoints = new Endpoints(channelOpener(flags, dial), host.logger);
  const given = await findEndpoints(invocation, "cacert", host);
  await checkEndpoints(where, given);

  const namespace = flags.string("namespace");
  const url = flags.string("advertise-client-url");
  const translations = new Map(namespace === "" ? [] : namespaced(Buffer.from(namespace)));
  if (url !== "") translations.set(...advertised(url));
  const freeBytes = limits.serverHeldBytes;
  const upstream: Upstream = { endpointsOf: branchesOf(endpoints), translations, freeBytes };
  const own: Upstream = { endpointsOf: () => endpoints, translations: new Map(), freeBytes };
  const merger = new Merger((head, sink) => new UpstreamCall(upstream, head, sink), freeBytes);
  setInterval(() => merger.askProgress(), feedProgressMs).unref();
  const member = () => dial(endpoints.first, "http/1.1");
  const pages = proxyPages({ upstream, own, merger, member, rpc: () => rpc });
  const rpc = serverOf(await methodsOf(upstream, merger), pages, limits, host);
  // A client takes one descriptor, and one more for each endpoint.
  const descriptors = 1 + Math.max(given.length, syncMs > 0 ? syncedEndpoints : 0);
  const listen = (flag: string, at: ListenAt, server: RpcServer) =>
    listenFor(flag, host, {
      ...at,
      connectionsMax: Math.floor(limits.connections / descriptors),
      onSocket: (socket) => server.attach(socket),
    });
  if (metricsAt) await listen("metrics-addr", metricsAt, serverOf(new Map(), pages, limits, host));
  const { address } = await listen("listen-addr", { where, tls }, rpc);
  endpoints.set(given);
  if (syncMs > 0) {
    // The list must not lead a proxy that uses TLS to send tokens without it.
    const needsTls = given.every((endpoint) => dial(endpoint, "h2").isSecure);
    followMembers(own, syncMs, host, async (urls) => {
      const usable: string[] = [];
      for (const url of urls) {
        if (!URL.canParse(url) || (needsTls && parseEndpoint(url).secure === false)) continue;
        // A member may advertise the proxy's address, so that its clients go there.
        // A name that may be that address waits for the next list, because a loop never gets one.
        if ((await isLoop(where, url)) === false) usable.push(url);
      }
      if (usable.length === 0) throw new Error(`no usable client URL is among [${urls}]`);
      endpoints.set(usable);
    });
  }
  host.logger.info("started gRPC proxy", { address });
  return () => rpc.drain();
}

/** A member limits each connection, so no client shares one with another. Only the feeds do. */
function branchesOf(root: Endpoints): Upstream["endpointsOf"] {
  let feeds: Endpoints | undefined;
  const branches = new WeakMap<RemoteEnd, Endpoints>();
  return (client) => {
    if (client === undefined) {
      feeds ??= root.branch();
      return feeds;
    }
    const known = branches.get(client);
    if (known !== undefined) return known;
    const branch = root.branch();
    branches.set(client, branch);
    client.socket.once("close", () => branch.close());
    return branch;
  };
}

type ListenAt = Pick<ListenerOptions, "where" | "tls">;

function metricsAddress(url: string, tls: TlsContexts | undefined): ListenAt | undefined {
  if (url === "") return undefined;
  const [, scheme, address = ""] = /^(https?):\/\/([^/]*)\/?$/.exec(url) ?? [];
  const refuse = (advice: string) =>
    new UsageError(`--metrics-addr has ${goQuote(url)}. ${advice}`);
  if (scheme === undefined) throw refuse("Write a URL, such as http://127.0.0.1:2381");
  if (scheme === "https" && !tls) throw refuse("Write http, or give --cert-file and --key-file");
  return {
    where: splitAddress(address, "metrics-addr"),
    tls: scheme === "https" ? tls : undefined,
  };
}

/** As in etcd, a size or a count of 0 stands for the default. */
function limitsOf(flags: Flags, host: ProxyHost): RpcLimits {
  const { maxRequestBytes, maxConcurrentStreams } = defaultLimitFlags;
  return host.limits({
    maxRequestBytes: Number(flags.uint64("max-send-bytes")) || maxRequestBytes,
    maxConcurrentStreams: Number(flags.uint64("max-concurrent-streams")) || maxConcurrentStreams,
    grpcKeepAliveMinTimeMs: delayMs(flags, "grpc-keepalive-min-time"),
    grpcKeepAliveIntervalMs: delayMs(flags, "grpc-keepalive-interval"),
    grpcKeepAliveTimeoutMs: delayMs(flags, "grpc-keepalive-timeout"),
  });
}

function channelOpener(flags: Flags, dial: DialMember): (endpoint: string) => Channel {
  const options = {
    // Members close connections that ping more often than every 5 s.
    keepAliveMs: Math.max(delayMs(flags, "dial-keepalive-time"), 10_000),
    keepAliveTimeoutMs: delayMs(flags, "dial-keepalive-timeout") || 20_000,
    receiveWindowBytes: 256 * 1024,
    receiveMessageBytes: Number(flags.uint64("max-recv-bytes")) || undefined,
  };
  return (endpoint) => new Channel({ ...dial(endpoint, "h2"), ...options });
}

async function methodsOf(upstream: Upstream, merger: Merger): Promise<Map<string, Method>> {
  const shapes = (await loadServices()).serviceMethods.filter((it) => etcdServices.test(it.path));
  return new Map(shapes.map((shape) => [shape.path, relayed(upstream, shape)])).set(
    methods.watch.path,
    { kind: "stream", open: (call) => void new WatchRelay(call, merger) },
  );
}

function serverOf(
  methods: ReadonlyMap<string, Method>,
  pages: HttpListener,
  limits: RpcLimits,
  { clock, logger }: ProxyHost,
): RpcServer {
  const http = createHttp1Server({ headersTimeout: headersTimeoutMs }, pages);
  const onHttp1 = (socket: unknown): void => void http.emit("connection", socket);
  const onPage = answerPages(clock, pages);
  return new RpcServer({ methods, onHttp1, onPage, limits, clock, logger });
}
