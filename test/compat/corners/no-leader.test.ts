// Compares writes to a leaderless member with etcd. A request that never reached Raft ends with a
// deadline error, so clients may retry.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  createMembers,
  etcd,
  type Member,
  type Program,
  quoin,
} from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { authMethods } from "../../../src/client/auth-methods.ts";
import { type Client, methods, RpcError } from "../../../src/client/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { rpcpb } from "../../../src/proto/index.ts";

const deadline = "DeadlineExceeded: context deadline exceeded";
const put = rpcpb.newPutRequest({ key: Buffer.from("a") });
/** It must write, because a read-only transaction could be answered locally. */
const write = rpcpb.newTxnRequest({ success: [rpcpb.newRequestOp({ requestPut: put })] });

/** For membership changes etcd waits until the client's deadline. */
const patience = { timeoutMs: 12_000 };

type Ask = (client: Client, other: bigint) => Promise<unknown>;

const writes: Readonly<Record<string, Ask>> = {
  put: (c) => c.kv.put("a", "b", patience),
  deleteRange: (c) => c.kv.delete("a", patience),
  txn: (c) => c.call(methods.txn, write, patience),
  compact: (c) =>
    c.call(methods.compact, rpcpb.newCompactionRequest({ revision: 1 as never }), patience),
  leaseGrant: (c) => c.lease.grant(60, patience),
  leaseRevoke: (c) => c.call(methods.leaseRevoke, { id: 7n as LeaseId }, patience),
  alarms: (c) => c.call(methods.alarm, rpcpb.newAlarmRequest(), patience),
  disarm: (c) =>
    c.call(
      methods.alarm,
      rpcpb.newAlarmRequest({ action: rpcpb.AlarmAction.DEACTIVATE }),
      patience,
    ),
  userAdd: (c) =>
    c.call(
      authMethods.userAdd,
      rpcpb.newAuthUserAddRequest({ name: "u", password: "p" }),
      patience,
    ),
  roleAdd: (c) => c.call(authMethods.roleAdd, { name: "r" }, patience),
  authDisable: (c) => c.call(authMethods.disable, {}, patience),
  memberAdd: (c) =>
    c.call(methods.memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true }, patience),
  memberUpdate: (c, id) =>
    c.call(methods.memberUpdate, { id: id as never, peerURLs: ["http://127.0.0.1:1"] }, patience),
  memberRemove: (c, id) => c.call(methods.memberRemove, { id: id as never }, patience),
  memberPromote: (c, id) => c.call(methods.memberPromote, { id: id as never }, patience),
};

/** Kills one of two members and returns once the other has no leader. */
async function leaderless(program: Program, folder: string, stack: AsyncDisposableStack) {
  const flags = ["--strict-reconfig-check=false"];
  const members = await createMembers(program, folder, 2, flags);
  const [left, gone] = members as [Member, Member];
  for (const m of members) stack.use(m).start();
  await Promise.all(members.map((m) => m.ready()));
  const client = stack.use(left.client());
  const id = (await gone.client().maintenance.status(gone.endpoint)).header!.memberId;
  await gone.stop("SIGKILL");
  await until("the member to lose its leader", async () => {
    return (await client.maintenance.status(left.endpoint)).leader === 0n;
  });
  return { client, id, endpoint: left.endpoint };
}

async function answers(program: Program): Promise<Record<string, string>> {
  const base = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
  const folder = mkdtempSync(join(base, `quoin-no-leader-${program.name}-`));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const { client, id, endpoint } = await leaderless(program, folder, stack);
  const asked = Object.entries(writes).map(async ([name, ask]) => {
    const answer = await ask(client, id).then(
      () => "answered",
      (error: unknown) => (error instanceof RpcError ? `${error.code}: ${error.message}` : error),
    );
    return [name, String(answer)] as const;
  });
  const body = JSON.stringify({ key: "YQ==", value: "Yg==" });
  const response = await fetch(`${endpoint}/v3/kv/put`, { method: "POST", body });
  const { code, message } = (await response.json()) as { code: number; message: string };
  const gateway = `${response.status}, ${code}: ${message}`;
  return { ...Object.fromEntries(await Promise.all(asked)), gateway };
}

const expected = {
  ...Object.fromEntries(Object.keys(writes).map((name) => [name, deadline])),
  // Only a leader knows whether the learner is ready, so this call waits for a leader.
  memberPromote: "Unavailable: etcdserver: no leader",
  gateway: "504, 4: context deadline exceeded",
};

const oracle = etcd();

test("a write that no leader took ends with DeadlineExceeded, as etcd's does", async (t) => {
  const subjects = oracle === undefined ? [quoin] : [quoin, oracle];
  if (oracle === undefined) t.diagnostic("real etcd needs Go to build");
  for (const answer of await Promise.all(subjects.map(answers))) assert.deepEqual(answer, expected);
});
