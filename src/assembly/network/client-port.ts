// Connects what a member serves to clients: gRPC, the gateway, the v2 API and the admin pages.

import {
  apiMethods,
  ClientNames,
  Contenders,
  type DirectRoute,
  Gateway,
  type HttpListener,
  type Metrics,
  type Pprof,
  pages,
  refusalTexts,
  type Spans,
  servedWhenReady,
  type V2Router,
  v2Api,
  v2DirectTargets,
  withAccess,
  withSpans,
} from "../../api/index.ts";
import { withCleanPath } from "../../lib/network/clean-path.ts";
import type { Clock, Logger, Random } from "../../ports/index.ts";
import type { RpcLimits } from "../../rpc/index.ts";
import type { ServerConfig } from "../../server/config/index.ts";
import { type Member, Passwords, requestTimeoutMs } from "../../server/index.ts";
import type { PlainClients } from "../../tls/index.ts";
import { containerLimit } from "../member-options.ts";
import { finishMsMax, finishRequests, noticeMs } from "../process/finish-requests.ts";
import { ClientThreads, startWorker } from "../threads/index.ts";
import { clientLimits, clientThreads } from "./client-limits.ts";
import { acceptsAnonymous, ClientListeners } from "./client-listeners.ts";
import { openHttp2Debug } from "./http2-debug.ts";
import type { MemberTls } from "./tls.ts";

const defaultProgressMs = 600_000;

interface ClientPortOptions {
  readonly config: ServerConfig;
  readonly env: NodeJS.ProcessEnv;
  readonly member: Member;
  readonly tls: MemberTls["client"];
  readonly metrics: Metrics;
  readonly pprof: Pprof | undefined;
  readonly spans: Spans | undefined;
  readonly plainClients: PlainClients;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** Nothing listens yet: call `listeners.listen(rpc)`. The caller closes both. */
export interface ClientPort {
  readonly listeners: ClientListeners;
  readonly rpc: ClientThreads;
  /**
   * Sends the clients away, and waits for their requests under way. Call it before the member stops.
   * Resolves with false if it has given up, as it does early once `canFinish` returns false.
   */
  dismiss(canFinish: () => boolean): Promise<boolean>;
}

/** What the protocols of the port share. */
interface PortParts extends ClientPortOptions {
  readonly methods: ReturnType<typeof apiMethods>;
  readonly limits: RpcLimits;
  readonly passwords: Passwords;
  readonly clientNames: ClientNames;
}

export function buildClientPort(options: ClientPortOptions): ClientPort {
  const { config, member, tls, clock, random, logger } = options;
  const passwords = new Passwords({ cost: config.bcryptCost });
  const context = {
    member,
    clock,
    random,
    logger,
    slowRequestMs: config.warningUnaryRequestDurationMs,
    watchProgressMs: config.watchProgressNotifyIntervalMs || defaultProgressMs,
    passwords,
  };
  const contenders = new Contenders(context);
  const served = apiMethods(context, contenders);
  const methods = servedWhenReady(served, member, logger, member.measures.refusals);
  const memoryBytes = config.memoryBytes ?? containerLimit();
  const parts: PortParts = {
    ...options,
    methods: options.spans === undefined ? methods : withSpans(methods, options.spans),
    limits: clientLimits(config, memoryBytes, clientThreads(config, memoryBytes)),
    passwords,
    clientNames: new ClientNames(clock, acceptsAnonymous(config, tls)),
  };
  const v2 = config.enableV2 ? buildV2(parts) : undefined;
  const gateway = config.enableGrpcGateway ? buildGateway(parts) : undefined;
  const listeners = buildListeners(parts, gateway, v2);
  const rpc = buildThreads(parts, listeners);
  // Behind one address, only a new connection can lead to the cluster that takes over.
  member.state.onClosedChange(() => rpc.setGreetsLate(member.isClosed));
  rpc.setGreetsLate(member.isClosed);
  member.health.onChange(() => rpc.setAway(member.health.isDraining));
  member.health.onLeaderless = () => rpc.goAway();
  const dismiss: ClientPort["dismiss"] = (canFinish) => {
    listeners.stop();
    let haveCallsEnded = false;
    void Promise.all([rpc.dismiss(noticeMs, finishMsMax), contenders.stop()]).then(() => {
      haveCallsEnded = true;
    });
    return finishRequests({
      clock,
      requestTimeoutMs: requestTimeoutMs(member.options),
      isFinished: () => haveCallsEnded && !gateway?.open.count && !v2?.open.count,
      canFinish,
    });
  };
  return { listeners, rpc, dismiss };
}

/** An HTTP request passes the checks of origin, host and path. Then it tries the gateway, v2 and the pages. */
function buildListeners(
  parts: PortParts,
  gateway: Gateway | undefined,
  v2: V2Router | undefined,
): ClientListeners {
  const { config, member, metrics, pprof, plainClients, clientNames, clock, logger } = parts;
  const access = { origins: config.cors, hosts: config.hostWhitelist, logger };
  const shown = { member, metrics, logger };
  const admin = pages({
    ...shown,
    pprof,
    clientNames,
    logins: {
      passwords: parts.passwords,
      clientCertAuth: config.clientTls?.clientCertAuth === true,
    },
    plainClients: () => plainClients.addresses(),
  });
  const isLastRequest = (): boolean => member.refusal !== undefined || listeners.isStopped;
  const http: HttpListener = (request, response) => {
    if (isLastRequest()) response.setHeader("Connection", "close");
    if (gateway?.serve(request, response) === true) clientNames.usedGateway(request.socket);
    else if (v2?.serve(request, response) !== true) admin(request, response);
  };
  const direct: DirectRoute["serve"] = (request, answer) => {
    if (isLastRequest()) answer.setHeader("Connection", "close");
    v2?.serve(request, answer);
  };
  const listeners: ClientListeners = new ClientListeners({
    config,
    tls: parts.tls,
    plainClients,
    // As in etcd, only the client port serves profiles.
    pages: withCleanPath(pages(shown)),
    onClient: (socket) => clientNames.connected(socket),
    http: withAccess(access, withCleanPath(http)),
    direct: v2 && { targets: v2DirectTargets, serve: withAccess(access, withCleanPath(direct)) },
    limits: parts.limits,
    clock,
    logger,
  });
  return listeners;
}

function buildV2({ config, member, passwords, limits, clock, logger }: PortParts): V2Router {
  logger.info("serving the v2 API", { path: "/v2" });
  return v2Api({
    member,
    passwords,
    clock,
    logger,
    heldBytesMax: limits.serverHeldBytes,
    clientCertAuth: config.clientTls?.clientCertAuth === true,
  });
}

function buildGateway({ config, member, methods, limits, clock, logger }: PortParts): Gateway {
  return new Gateway({
    methods,
    clock,
    logger,
    requestBytesMax: limits.receiveMessageBytes,
    heldBytesMax: limits.serverHeldBytes,
    usersByCertificate: () => config.clientTls?.clientCertAuth === true && member.authority.enabled,
  });
}

function buildThreads(parts: PortParts, { onHttp1, onPage }: ClientListeners): ClientThreads {
  const { config, tls, methods, limits, clientNames, plainClients, clock, logger } = parts;
  const { onHandled } = parts.metrics;
  const onFields = openHttp2Debug(parts.env, (line) => process.stderr.write(line));
  return new ClientThreads({
    threads: clientThreads(config, config.memoryBytes ?? containerLimit()),
    keptOnMain: config.mainThreadConnections,
    tls,
    logsDebug: config.log.level === "debug",
    startWorker,
    onSocket: (socket, isPlainOnMixedPort) => {
      clientNames.connected(socket);
      if (isPlainOnMixedPort) plainClients.add(socket);
    },
    methods,
    goAwayAfter: refusalTexts,
    ...(onHttp1 === undefined ? {} : { onHttp1 }),
    ...(onPage === undefined ? {} : { onPage }),
    ...(onFields === undefined ? {} : { onFields }),
    ...(onHandled === undefined ? {} : { onHandled }),
    clock,
    logger,
    limits,
  });
}
