/**
 * A client whose small requests cause much work. It writes many keys under one lease, reads them
 * sorted by value in a txn, and removes them with one delete or one revocation.
 */
import type { TxnResult } from "../../../src/core/mvcc/index.ts";
import { fromLatin1 } from "../../../src/lib/bytes/bytes.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import type { Member, Reply } from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import { Violation } from "../world.ts";
import { callerAt } from "./auth-admin.ts";
import type { World2 } from "./cluster.ts";
import { differs } from "./compare.ts";

const keys = 24;
const span = { key: fromLatin1("b"), rangeEnd: fromLatin1("c") };

export function startBulkClient(w: World2): void {
  let rounds = 0;
  /** The process of the round that is running. */
  let busyAt: { readonly dead: boolean } | undefined;
  w.repeat("bulk client", 200_000, (random) => {
    const up = w.serving.filter((h) => !h.actor.paused && !h.member?.isLearner);
    if (up.length === 0 || busyAt?.dead === false) return;
    const { member, actor } = random.pick(up);
    busyAt = actor;
    /** Resolves with undefined on an error, and never if the process has died. */
    const call: Call = (request) =>
      new Promise((resolve) => {
        w.world.after(1, actor, "client", () =>
          request((_error, value) => {
            if (!actor.dead) resolve(value);
          }),
        );
      });
    round(w, member as Member, call, random.fork(String(++rounds)), BigInt(1e6 + rounds)).then(
      () => {
        busyAt = undefined;
      },
      (error: Error) => w.fail(error.stack ?? error.message),
    );
  });
}

type Call = <T>(request: (reply: Reply<T>) => void) => Promise<T | undefined>;

async function round(
  w: World2,
  member: Member,
  call: Call,
  random: SimRandom,
  id: bigint,
): Promise<void> {
  const { proposals } = member;
  const who = () => callerAt(member, random);
  const account = () => w.shares.accountAt(member);
  const lease = id as never;
  // The client sends nothing new after the faults, so that the cluster can come to rest.
  const send: Call = async (request) => (w.calm ? undefined : await call(request));
  if (
    (await send((reply) => proposals.leaseGrant(lease, 3600, reply, undefined, account()))) ===
    undefined
  )
    return;
  const bytes = w.swarm.faults.has("large") && id % 4n === 1n ? 70_000 : w.swarm.valueBytes;
  const puts = Array.from({ length: keys }, (_, i) => {
    const value = fromLatin1(`${random.below(1e6)}.${i}.`.padEnd(bytes, "x"));
    const put = rpcpb.newPutRequest({ key: fromLatin1(`b${i}`), value, lease });
    return send((reply) =>
      proposals.put(put, rpcpb.encodePutRequest(put), reply, who(), account()),
    );
  });
  await Promise.all(puts);
  await readSorted(w, member, send);
  w.witness.revokedByClients.add(id);
  if (random.chance(50)) {
    const request = rpcpb.newDeleteRangeRequest({ ...span, prevKv: random.chance(50) });
    const encoded = rpcpb.encodeDeleteRangeRequest(request);
    if (await send((reply) => proposals.deleteRange(request, encoded, reply, who(), account())))
      w.happened("large delete");
  } else if (await send((reply) => proposals.leaseRevoke(lease, reply, who(), account())))
    w.happened("large revocation");
}

async function readSorted(w: World2, member: Member, send: Call): Promise<void> {
  const { SortOrder, SortTarget } = rpcpb;
  const requestRange = rpcpb.newRangeRequest({
    ...span,
    sortOrder: SortOrder.DESCEND,
    sortTarget: SortTarget.VALUE,
  });
  const txn = rpcpb.newTxnRequest({ success: [rpcpb.newRequestOp({ requestRange })] });
  const { floor } = w.witness;
  const result = await send<TxnResult>((reply) =>
    member.reads.readTxn(txn, false, reply, w.shares.accountAt(member)),
  );
  if (result === undefined) return;
  if (result.revision < floor) throw new Violation(`a sorted txn reads below revision ${floor}`);
  const [range] = result.responses;
  const expected = w.witness.model.range("b", "c", result.revision);
  expected.sort((a, b) => (a.value < b.value ? 1 : -1));
  const wrong = differs(range?.kind === "range" ? range.kvs : [], expected);
  if (wrong !== undefined) throw new Violation(`a sorted txn at ${result.revision}: ${wrong}`);
  w.happened("sorted txn");
}
