/** With "quotas", rules change while tenants write at their limits. The witness checks each result and the usage. */
import { toLatin1 } from "../../../../src/lib/bytes/bytes.ts";
import { type EtcdError, rpcpb } from "../../../../src/proto/index.ts";
import { drawOps, drawRule } from "../../../core/mvcc/tenants/model.ts";
import type { SimRandom } from "../../random.ts";
import { callerAt } from "../auth-admin.ts";
import type { World2 } from "../cluster.ts";
import type { Host } from "../host.ts";

export function startTenants(w: World2): void {
  const repeatAtMembers = (label: string, meanUs: number, act: typeof write): void =>
    w.repeat(label, meanUs, (random) => {
      const up = w.serving.filter(({ actor, member }) => !actor.paused && !member?.isLearner);
      if (up.length > 0 && !w.isLoadPaused) act(w, random.pick(up), random);
    });
  repeatAtMembers("rules", 120_000, (_, { member }, random) => {
    const quota = drawRule(random);
    // `set` needs all members for the first rule, which many seeds never have.
    if (random.chance(50)) member?.quotas.set(quota, () => undefined);
    else member?.proposals.propose(rpcpb.newInternalRaftRequest({ quota }), () => undefined);
  });
  repeatAtMembers("tenants", 20_000, write);
}

function write(w: World2, host: Host, random: SimRandom): void {
  const { member, actor } = host;
  if (member === undefined) return;
  const { model } = w.witness;
  const success = drawOps(random);
  const crashes = random.chance(4);
  const reply = (error: EtcdError | undefined): void => {
    if (error?.code !== "NoSpace") return;
    w.happened("quota refuses a write");
    if (!crashes) return;
    w.world.after(1, undefined, "crash at the limit", () => {
      if (w.calm || actor.dead) return;
      w.happened("crash at the limit");
      host.crash("crash", true);
      w.restartLater(host);
    });
  };
  const who = callerAt(member, random);
  const account = w.shares.accountAt(member);
  const put = success.length === 1 ? success[0]?.requestPut : undefined;
  if (put !== undefined && random.chance(60)) {
    member.proposals.put(put, rpcpb.encodePutRequest(put), reply, who, account);
    return;
  }
  const modRevision = ((put && model.at(toLatin1(put.key), model.revision)?.mod) ?? 0) as never;
  const compare = put
    ? [rpcpb.newCompare({ key: put.key, target: rpcpb.CompareTarget.MOD, modRevision })]
    : [];
  const txn = rpcpb.newTxnRequest({ compare, success });
  member.proposals.txn(txn, rpcpb.encodeTxnRequest(txn), reply, who, account);
}
