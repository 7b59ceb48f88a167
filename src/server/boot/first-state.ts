/**
 * The state before the first leader's entries. Members that disagree on it would get different data
 * from the same log, so peers compare it (src/server/boot/DESIGN.md#the-first-state).
 */
import type { Crc32c } from "../../core/mvcc/index.ts";
import { revision } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { emptyBytes } from "../../lib/bytes/bytes.ts";
import type { Row } from "../../ports/index.ts";
import { authpb, decodeStoredUser, leasepb } from "../../proto/index.ts";
import type { Backend, BackendMeta } from "../../storage/backend/index.ts";
import type { WalContents } from "../../storage/wal/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import type { MemberPorts } from "../options.ts";
import { firstTerm } from "./restored.ts";

type FirstState = Pick<BackendMeta, "firstRevision" | "firstState">;
type Ports = Pick<MemberPorts, "crc32c" | "stopping">;

/**
 * The checksum of each part of an empty state. Stored checksums are compared with those of later
 * versions, so a part that is computed in another way needs another name.
 */
const empty = { keys: 0, compaction: 0, leases: 0, auth: 0, alarms: 0, quotas: 0, version: 0 };

const encode = (parts: Partial<typeof empty>): string =>
  Object.entries(parts)
    .map(([name, sum]) => `${name}=${sum.toString(16)}`)
    .join("&");

/** A log that has its first entry began with no data. An empty one may still get a restored leader's snapshot. */
export function firstStateOfWholeLog({ snapshot, entries }: WalContents): FirstState | undefined {
  if (snapshot.index > 0 || entries.length === 0) return undefined;
  return { firstRevision: revision(1), firstState: encode(empty) };
}

/** Does nothing if the state has moved on. The record is stored with the next applied entry. */
export async function recordFirstState(
  log: WalContents,
  state: StateMachine,
  ports: Ports,
): Promise<void> {
  const { meta } = state.backend;
  if (meta.firstState !== undefined) return;
  const isAtStart = log.snapshot.term === firstTerm && log.snapshot.index === meta.appliedIndex;
  const first = isAtStart
    ? { firstRevision: meta.revision, firstState: encode(await checksumsOf(state, ports)) }
    : firstStateOfWholeLog(log);
  if (first !== undefined) state.backend.setMeta(first);
}

async function checksumsOf(state: StateMachine, ports: Ports): Promise<Partial<typeof empty>> {
  const { backend, cluster, kv } = state;
  const { crc32c } = ports;
  const sumOf = (text: string): number => crc32c(Buffer.from(text), 0);
  const { enabled, revision: authRevision } = state.auth.store;
  let auth = enabled || authRevision > 1 ? sumOf(`${enabled} ${authRevision}`) : 0;
  auth = await sumOfRows(backend.scan("authRoles"), ([, role]) => role, crc32c, auth);
  auth = await sumOfRows(backend.scan("authUsers"), withoutPassword, crc32c, auth);
  return {
    // Nobody was restored beside a lone member, so its first start need not read every row.
    ...(cluster.members().length > 1 && { keys: await sumOfKeys(state, ports) }),
    compaction: kv.compactRevision + 1,
    leases: await sumOfRows(backend.scan("lease"), withoutCheckpoint, crc32c),
    auth,
    alarms: await sumOfRows(backend.scan("alarm"), ([alarm]) => alarm, crc32c),
    quotas: crc32c(backend.meta.quotas ?? emptyBytes, 0),
    version: sumOf(cluster.clusterVersion ?? ""),
  };
}

/** Passwords are checked before the log. A restore that sets one salts it anew for each member. */
const withoutPassword = ([, user]: Row): Uint8Array =>
  authpb.encodeUser({ ...decodeStoredUser(user), password: emptyBytes });

/** Only the leader's timer uses the remaining TTL. */
const withoutCheckpoint = ([, lease]: Row): Uint8Array =>
  leasepb.encodeLease({ ...leasepb.decodeLease(lease), remainingTtl: 0 });

async function sumOfRows(
  chunks: ReturnType<Backend["scan"]>,
  bytesOf: (row: Row) => Uint8Array,
  crc32c: Crc32c,
  seed = 0,
): Promise<number> {
  let sum = seed;
  for await (const rows of chunks) for (const row of rows) sum = crc32c(bytesOf(row), sum);
  return sum;
}

/** HashKV, which is the same however far a restore has carried out a pending compaction. */
async function sumOfKeys({ kv, backend }: StateMachine, { stopping }: Ports): Promise<number> {
  if (kv.revision === 1) return empty.keys;
  const job = kv.hashKv(0);
  assert(job.kind === "hash", "the current revision has no hash");
  for await (const rows of backend.scanRev({ main: 0, sub: 0 })) {
    stopping?.throwIfAborted();
    for (const { revisionKey, value } of rows) job.row(revisionKey, value);
  }
  return job.digest();
}
