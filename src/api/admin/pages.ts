/** The pages of the client port and of --listen-metrics-urls. */
import { hexId, noMember } from "../../core/types.ts";
import { closeIfBodyIsLong } from "../../lib/network/unread-body.ts";
import type { Logger } from "../../ports/index.ts";
import { rpcpb } from "../../proto/index.ts";
import type { Member } from "../../server/index.ts";
import { versionJson } from "../../server/index.ts";
import type { HttpRequest, HttpResponse } from "../http/index.ts";
import { authJson, type ClientNames } from "./client-names.ts";
import { digestPage, type PageLogins, userOfCertificate } from "./digest-page.ts";
import { type HealthContext, healthPage, type PageResponse, plain, probePage } from "./health.ts";
import type { Metrics } from "./metrics.ts";
import type { Pprof } from "./pprof.ts";

interface PagesOptions {
  readonly member: Member;
  readonly metrics: Metrics;
  readonly logger: Logger;
  /** --enable-pprof. */
  readonly pprof?: Pprof | undefined;
  /** Only the client port has them. */
  readonly clientNames?: ClientNames;
  readonly logins?: PageLogins;
  /** The addresses of clients without TLS. Only the client port shows them. */
  readonly plainClients?: () => readonly string[];
}

/** Returns a handler that serves the pages as etcd does. Unknown paths get 404. */
export function pages(o: PagesOptions): (q: HttpRequest, r: HttpResponse) => void {
  return (request, response) => {
    // No page reads a body.
    closeIfBodyIsLong(request, response);
    const gone = new AbortController();
    response.once("close", () => {
      // An abort makes an exception with a stack, which a finished page does not need.
      if (!response.writableEnded) gone.abort();
    });
    answer(o, request, gone.signal).then(
      (a) => {
        response.writeHead(a.status, {
          "Content-Type": a.contentType,
          "Content-Length": Buffer.byteLength(a.body),
          ...a.headers,
          ...(a.status === 405 ? { Allow: "GET" } : {}),
          ...(a.status >= 400 ? { "X-Content-Type-Options": "nosniff" } : {}),
        });
        response.end(request.method === "HEAD" ? undefined : a.body);
      },
      (error: unknown) => {
        response.writeHead(500, { "Content-Type": "text/plain; charset=utf-8" });
        response.end(`${String(error)}\n`);
      },
    );
  };
}

/**
 * /quoin/log: the member's identity, log position and disk space. It needs no quorum. Ids are
 * hexadecimal.
 */
async function logJson({ member, plainClients }: PagesOptions): Promise<string> {
  const space = await member.diskSpace();
  const { id, clusterId, options, term, leader, isLearner } = member;
  return JSON.stringify({
    name: options.name,
    memberID: hexId(id),
    clusterID: hexId(clusterId),
    term,
    ...(leader === noMember ? {} : { leader: hexId(leader) }),
    learner: isLearner,
    ...member.log,
    ...space,
    dialledBy: member.transport.dialledBy?.().map(hexId),
    snapshotCopy: member.snapshotCopy,
    sick: member.health.sickness,
    alarms: (["NOSPACE", "CORRUPT"] as const).filter((it) =>
      member.state.alarms.has(rpcpb.AlarmType[it]),
    ),
    memoryFull: member.memory.isFull(),
    closed: member.isClosed,
    quotaCompactedRevision: member.quotaCompactor.compactedRevision,
    // The operator switches TLS only on members that report this.
    ...(plainClients && {
      clientPort: { plainClients: plainClients(), authEnabled: member.authority.enabled },
    }),
  });
}

const notFound = plain(404, "404 page not found\n");
const notAllowed = plain(405, "Method Not Allowed\n");

async function answer(
  o: PagesOptions,
  request: HttpRequest,
  gone: AbortSignal,
): Promise<PageResponse> {
  const url = URL.parse(request.url ?? "/", "http://localhost");
  if (url === null) return notFound;
  const page = pageNamed(o, url, request, gone);
  if (page === undefined) return notFound;
  // Prometheus' handler takes any method.
  if (request.method !== "GET" && url.pathname !== "/metrics") return notAllowed;
  return await page();
}

function pageNamed(
  o: PagesOptions,
  url: URL,
  request: HttpRequest,
  gone: AbortSignal,
): (() => Promise<PageResponse>) | undefined {
  const { member, metrics, logger, pprof, clientNames, logins } = o;
  const health: HealthContext = { member, logger, checked: metrics.feed.probed };
  switch (url.pathname) {
    case "/health":
      return async () => {
        const page = await healthPage(health, url.searchParams);
        metrics.feed.healthChecked(page.status === 200);
        return page;
      };
    case "/metrics":
      return async () => ({ status: 200, ...(await metrics.page()) });
    case "/quoin/log":
      return async () => ({
        status: 200,
        contentType: "application/json",
        body: await logJson(o),
      });
    case "/quoin/digest":
      return logins && (() => digestPage(member, logins, request, url.searchParams, gone));
    case "/quoin/auth":
      if (clientNames === undefined || logins === undefined) return undefined;
      return async () => {
        const body = authJson(member, clientNames, userOfCertificate(logins, request));
        return { status: 200, contentType: "application/json", body };
      };
    case "/version":
      return async () => {
        const body = versionJson(member);
        return { status: 200, contentType: "application/json", body };
      };
    default:
      return (
        probePage(health, url.pathname, url.searchParams) ??
        pprof?.page(url.pathname, url.searchParams, gone)
      );
  }
}
