/** Turns a replay into a new member's data, as a restore would (src/server/replay/DESIGN.md#finishing). */
import type { History } from "../../core/mvcc/index.ts";
import type { Revision } from "../../core/types.ts";
import { v2IndexKey } from "../../core/v2store/index.ts";
import { assert } from "../../lib/assert.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Row } from "../../ports/index.ts";
import { Backend, childOf, cloneRocksEngine } from "../../storage/backend/index.ts";
import {
  buildMember,
  indexPathOf,
  type MadeEngine,
  type NewEngine,
  type RestoredAccess,
  type RestoreResult,
  saveHistory,
  V2IndexFinder,
  withAccess,
} from "../../storage/snapshot/index.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { engineDirOf } from "./folder.ts";
import type { Machine } from "./machine.ts";
import type { FinishOptions, ReplayOptions } from "./types.ts";

/** Closes the machine. Only a clone of its engine is changed. */
export function finishReplay(
  machine: Machine,
  o: ReplayOptions,
  how: FinishOptions,
): Promise<RestoreResult> {
  const options = { ...o, ...how, initialClusterToken: how.token, ignoredDir: o.dir };
  return buildMember(options, {
    content: `the state in ${o.dir}`,
    make: (engine) => makeEngine(machine, o, how, engine),
  });
}

async function makeEngine(
  machine: Machine,
  o: ReplayOptions,
  { revisionBump = 0, access }: FinishOptions,
  { dir, members, applied }: NewEngine,
): Promise<MadeEngine> {
  const v2Index = await findV2Index(machine.state);
  const history = await machine.retire();
  await cloneRocksEngine(engineDirOf(o.dir), dir);
  await o.disk.remove(indexPathOf(dir));
  // A failed write also makes `close` reject.
  const onFatal = (): void => undefined;
  const backend = await Backend.open({ ...o, engine: await o.openEngine(dir), onFatal });
  try {
    await replaceMembers(backend, members);
    if (access !== undefined) await grantAccess(backend, access);
    backend.setMeta({ identity: childOf(backend.meta.identity, backend.meta.revision) });
    if (revisionBump > 0) bump(backend, history, v2Index, revisionBump);
    backend.setMeta({ ...applied, handover: undefined });
    backend.commit();
  } finally {
    await backend.close();
  }
  assert(history.rowCount === backend.meta.rows, "the key index and the engine have other rows");
  await saveHistory(o.disk, dir, history, backend.meta, o.signal);
  return { ...backend.meta, liveBytes: history.tree.liveRowBytes };
}

async function findV2Index(state: StateMachine): Promise<V2IndexFinder> {
  const finder = new V2IndexFinder();
  for (;;) {
    const found = state.kv.lookUp(toLatin1(v2IndexKey));
    if (found instanceof Uint8Array) finder.add(found);
    if (found instanceof Uint8Array || found === undefined) return finder;
    await state.fetch(found.rows);
  }
}

const rowsOf = async (backend: Backend, kind: Parameters<Backend["scan"]>[0]): Promise<Row[]> =>
  (await Array.fromAsync(backend.scan(kind))).flat();

async function replaceMembers(backend: Backend, members: readonly Row[]): Promise<void> {
  // Every alarm is about one of the old members.
  for (const kind of ["members", "members_removed", "alarm"] as const) {
    for (const [key] of await rowsOf(backend, kind)) backend.deleteRow(kind, key);
  }
  for (const [key, value] of members) backend.putRow("members", key, value);
}

async function grantAccess(backend: Backend, access: RestoredAccess): Promise<void> {
  const stored = {
    auth: await rowsOf(backend, "auth"),
    authUsers: await rowsOf(backend, "authUsers"),
  };
  const changed = withAccess(stored, access);
  for (const kind of ["auth", "authUsers"] as const) {
    for (const [key, value] of changed[kind]) backend.putRow(kind, key, value);
  }
}

function bump(backend: Backend, history: History, v2Index: V2IndexFinder, by: number): void {
  const revision = (backend.meta.revision + by) as Revision;
  for (const [sub, value] of v2Index.bumpRows(revision, by).entries()) {
    backend.put(revision, sub, false, value);
    history.add(revision, sub, false, value);
  }
  backend.setMeta({ revision, scheduledCompactRevision: revision });
}
