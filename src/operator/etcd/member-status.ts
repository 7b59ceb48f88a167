/**
 * Builds a member's status from its answer to the Status RPC, and from its page: the JSON that a
 * Quoin member serves at /quoin/log without a login. Pure.
 */
import type { Client } from "../../client/index.ts";
import { hexId } from "../../core/types.ts";
import { EtcdError } from "../../proto/index.ts";
import type { EtcdStatus } from "./admin.ts";

type Page = Record<string, unknown> | undefined;

/**
 * The reasons for which a member refuses writes. `closed`: the cluster is handing over to a
 * standby.
 */
type Refusals = Pick<EtcdStatus, "alarms" | "closed" | "memoryFull">;

const alarmNames = ["NOSPACE", "CORRUPT"] as const;

/** What the errors of the Status RPC say. Only the page says whether the memory is full. */
export function refusalsInTexts(errors: readonly string[]): Refusals {
  return {
    alarms: alarmNames.filter((name) => errors.some((it) => it.includes(`alarm:${name}`))),
    closed: errors.includes(new EtcdError("Closed").message),
  };
}

function refusalsOf(body: Page): Partial<Refusals> {
  const { alarms, closed, memoryFull } = body ?? {};
  if (!Array.isArray(alarms)) return {};
  return {
    alarms: alarmNames.filter((name) => alarms.includes(name)),
    closed: closed === true,
    memoryFull: memoryFull === true,
  };
}

export function answeredStatus(
  answer: Awaited<ReturnType<Client["maintenance"]["status"]>>,
): EtcdStatus {
  return {
    clusterId: hexId(answer.header?.clusterId ?? 0n),
    memberId: hexId(answer.header?.memberId ?? 0n),
    ...(answer.leader === 0n ? {} : { leader: hexId(answer.leader) }),
    learner: answer.isLearner,
    version: answer.version,
    raftTerm: answer.raftTerm,
    raftIndex: answer.raftIndex,
    ...(answer.header ? { revision: answer.header.revision } : {}),
    dbSizeBytes: answer.dbSize,
    dbUsedBytes: answer.dbSizeInUse,
    ...refusalsInTexts(answer.errors),
  };
}

/**
 * The status of a member that cannot answer the RPC, because it is a learner or sick and so accepts
 * no login. Throws if the member served no page either.
 */
export function pageStatus(body: Page, learner: boolean): EtcdStatus {
  const { clusterID, memberID, leader } = body ?? {};
  const log = numbersOf(body, ["term", "lastLogIndex", "revision"]);
  if (typeof clusterID !== "string" || typeof memberID !== "string" || log === undefined) {
    throw new Error("a learner accepts no login, and its page /quoin/log did not answer");
  }
  return {
    clusterId: clusterID,
    memberId: memberID,
    learner,
    version: "",
    ...(typeof leader === "string" ? { leader } : {}),
    raftTerm: log.term,
    raftIndex: log.lastLogIndex,
    revision: log.revision,
    alarms: [],
  };
}

/** Whether the member receives a snapshot and has no data yet. */
export const isInFirstCopy = (body: Page): boolean =>
  body?.["snapshotCopy"] !== undefined && Number(body["revision"]) <= 1;

/** What only the page has. Older members report less, and etcd has no such page. */
export function pageFacts(body: Page): Partial<EtcdStatus> {
  const log = numbersOf(body, ["lastLogTerm", "lastLogIndex", "revision"]);
  const disk = numbersOf(body, ["diskFreeBytes", "diskSizeBytes"]);
  const copy = body?.["snapshotCopy"] as Page;
  const copied = numbersOf(copy, ["doneBytes", "totalBytes", "seconds"]);
  const dialledBy = body?.["dialledBy"];
  return {
    ...(Array.isArray(dialledBy) ? { dialledBy: dialledBy.map(String) } : {}),
    ...(log ? { log } : {}),
    ...(disk ? { disk } : {}),
    ...(copied ? { snapshotCopy: { step: String(copy?.["step"]), ...copied } } : {}),
    ...numbersOf(body, ["quotaCompactedRevision"]),
    ...clientPortOf(body),
    ...sicknessOf(body),
    ...refusalsOf(body),
  };
}

export function sicknessOf(body: Page): Pick<EtcdStatus, "sick"> {
  const { cause, seconds, out } = (body?.["sick"] ?? {}) as Record<string, unknown>;
  if (typeof cause !== "string" || typeof seconds !== "number") return {};
  return { sick: { cause: cause.slice(0, 64), seconds, out: out === true } };
}

function clientPortOf(body: Page): Pick<EtcdStatus, "clientPort"> {
  const { plainClients, authEnabled } = (body?.["clientPort"] ?? {}) as Record<string, unknown>;
  if (!Array.isArray(plainClients) || typeof authEnabled !== "boolean") return {};
  return { clientPort: { plainClients: plainClients.map(String), authEnabled } };
}

/** These fields of a page; undefined unless all of them are numbers. */
function numbersOf<Key extends string>(
  body: Page,
  keys: readonly Key[],
): Record<Key, number> | undefined {
  if (!keys.every((key) => typeof body?.[key] === "number")) return undefined;
  return Object.fromEntries(keys.map((key) => [key, body?.[key]])) as Record<Key, number>;
}
