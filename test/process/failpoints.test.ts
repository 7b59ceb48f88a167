// Sets failpoints in running processes, as etcd's robustness suite does. A sleeping failpoint
// blocks only its own code path, and the health pages report that.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { until } from "../../rigs/until.ts";
import type { FaultPoint } from "../../src/ports/index.ts";

interface Failing {
  readonly member: Member;
  /** Sets a failpoint. The endpoint answers even while failpoints sleep. */
  set(name: FaultPoint, terms: string): Promise<void>;
}

/** A cluster of `count` whose members have gofail's endpoint. */
async function failing(count: number, stack: AsyncDisposableStack): Promise<Failing[]> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-failpoints-"));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const ports = await freePorts(count * 3);
  const port = (i: number, kind: number): number => ports[i * 3 + kind] as number;
  const names = Array.from({ length: count }, (_, i) => `m${i + 1}`);
  const initialCluster = names.map((n, i) => `${n}=http://127.0.0.1:${port(i, 1)}`).join(",");
  const all = names.map((name, i) => {
    const address = `127.0.0.1:${port(i, 2)}`;
    const member = new Member({
      program: quoin,
      name,
      folder,
      clientPort: port(i, 0),
      peerPort: port(i, 1),
      initialCluster,
      env: { GOFAIL_HTTP: address },
    });
    const set = async (point: FaultPoint, terms: string): Promise<void> => {
      const answer = await fetch(`http://${address}/${point}`, { method: "PUT", body: terms });
      assert.equal(answer.status, 204);
    };
    return { member: stack.use(member), set };
  });
  for (const { member } of all) member.start();
  await Promise.all(all.map(({ member }) => member.ready()));
  return all;
}

const pages = ["/health?serializable=true", "/livez", "/health", "/readyz"] as const;

/** The status of each page. */
const statuses = (member: Member): Promise<number[]> =>
  Promise.all(pages.map(async (page) => (await fetch(member.endpoint + page)).status));

/** Longer than any request or test. */
const long = 'sleep("10m")';

/** Starts a write that will get no reply. */
function putInVain({ member }: Failing, stack: AsyncDisposableStack): void {
  const client = stack.use(member.client());
  client.kv.put("held", "v").catch(() => undefined);
}

test("a sleep in Raft's loop fails what needs it; local reads and the endpoint go on", async () => {
  await using stack = new AsyncDisposableStack();
  const [alone] = (await failing(1, stack)) as [Failing];
  await alone.set("raftBeforeSave", long);
  putInVain(alone, stack);
  await until("the loop to stand still", async () => {
    return (await fetch(`${alone.member.endpoint}/readyz/linearizable_read`)).status === 503;
  });
  assert.deepEqual(await statuses(alone.member), [200, 200, 503, 503]);
  await alone.set("raftBeforeSave", "off");
});

test("a sleep in apply fails this member's linearizable reads; the others serve", async () => {
  await using stack = new AsyncDisposableStack();
  const [held, other] = (await failing(3, stack)) as [Failing, Failing];
  await held.set("beforeApplyOneEntryNormal", long);
  const client = stack.use(other.member.client());
  await client.kv.put("k", "v");
  assert.deepEqual(await statuses(held.member), [200, 200, 503, 503]);
  assert.deepEqual(await statuses(other.member), [200, 200, 200, 200]);
  assert.equal((await client.kv.get("k")).count, 1);
});

test("a leader whose loop sleeps is replaced", async () => {
  await using stack = new AsyncDisposableStack();
  const all = await failing(3, stack);
  const leaderOf = async ({ member }: Failing): Promise<bigint> => {
    const { maintenance } = stack.use(member.client());
    return (await maintenance.status(member.endpoint)).leader;
  };
  const old = await leaderOf(all[0] as Failing);
  const ids = await Promise.all(
    all.map(async ({ member }) => {
      const { maintenance } = stack.use(member.client());
      return (await maintenance.status(member.endpoint)).header?.memberId;
    }),
  );
  const leader = all[ids.indexOf(old as never)] as Failing;
  await leader.set("raftBeforeSave", long);
  const others = all.filter((m) => m !== leader);
  await until("another leader", async () => {
    const seen = await Promise.all(others.map(leaderOf));
    return seen.every((id) => id !== old && id !== 0n);
  });
  const client = stack.use((others[0] as Failing).member.client());
  await client.kv.put("k", "v");
  assert.equal((await fetch(`${leader.member.endpoint}/livez`)).status, 200);
});

test("a sleep in the store's write-back fails every read", async () => {
  await using stack = new AsyncDisposableStack();
  const [alone] = (await failing(1, stack)) as [Failing];
  await alone.set("beforeWritebackBuf", long);
  putInVain(alone, stack);
  await until("the store to be held", async () => {
    return (await fetch(`${alone.member.endpoint}/livez`)).status === 503;
  });
  assert.deepEqual(await statuses(alone.member), [503, 503, 503, 503]);
});

test("a leader without followers passes raftBeforeLeaderSend", async () => {
  await using stack = new AsyncDisposableStack();
  const [alone] = (await failing(1, stack)) as [Failing];
  await alone.set("raftBeforeLeaderSend", "panic");
  putInVain(alone, stack);
  assert.equal(await alone.member.ended(), null);
});
