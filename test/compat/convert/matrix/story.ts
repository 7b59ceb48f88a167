// Runs cases of the matrix with real programs: save, restore, a time under etcd, the swap.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { enableAuth, password } from "../../../../rigs/load.ts";
import { etcd, Member, type Program, quoin } from "../../../../rigs/members/member.ts";
import { restoreMember, saveSnapshot } from "../../../../rigs/members/snapshots.ts";
import { freePorts } from "../../../../rigs/network/free-ports.ts";
import { until } from "../../../../rigs/until.ts";
import { QuotasClient } from "../../../../src/client/tenants/index.ts";
import { addLearner, assertOneCluster, promote, swap } from "../cluster.ts";
import { asRoot, fill, needsEtcd, started } from "../rig.ts";
import { type Case, type Release, restorersOf, titleOf } from "./cases.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-matrix-"));
after(() => rmSync(folder, { recursive: true, force: true }));
/** A member's ID follows from its peer URL, so the old names keep their ports in every case. */
const ports = { old: await freePorts(10), new: await freePorts(10) };

const programOf = (release: string): Program => (release === "quoin" ? quoin : etcd(release)!);

/** Those after the first `initial` ones join, one after the other. */
function membersOf(stack: AsyncDisposableStack, names: Case["names"], initial: number): Member[] {
  const dir = mkdtempSync(join(folder, "case-"));
  stack.defer(() => rmSync(dir, { recursive: true }));
  const peerPorts = ports[names].slice(0, initial + 2);
  const urls = peerPorts.map((port, i) => `${names}${i}=http://127.0.0.1:${port}`);
  return peerPorts.map((peerPort, i) => {
    const state = `--initial-cluster-state=${i < initial ? "new" : "existing"}`;
    const member = new Member({
      program: quoin,
      name: `${names}${i}`,
      folder: dir,
      peerPort,
      clientPort: ports[names][5 + i]!,
      initialCluster: urls.slice(0, Math.max(initial, i + 1)).join(),
      flags: ["--bcrypt-cost=4", "--strict-reconfig-check=false", state],
    });
    return stack.use(member);
  });
}

/** Of three members, with a compaction, a lease and passwords. */
async function snapshotOf(writer: Release, hasQuota: boolean): Promise<string> {
  const file = join(folder, `${writer}-${hasQuota}.db`);
  if (existsSync(file)) return file;
  await using stack = new AsyncDisposableStack();
  const members = membersOf(stack, "old", 3).slice(0, 3);
  await Promise.all(members.map((member) => started(member, { program: programOf(writer) })));
  const first = members[0]!;
  await until("the cluster's version", async () =>
    /"etcdcluster":"3\.[4-7]/.test(await (await fetch(`${first.endpoint}/version`)).text()),
  );
  await fill(first);
  using client = first.client();
  await client.kv.put("leased", "saved", { lease: (await client.lease.grant(3600)).id });
  await client.kv.compact(25);
  if (hasQuota) await new QuotasClient(client).set({ prefix: Buffer.from("/t/"), bytes: 100 });
  await enableAuth(first);
  await saveSnapshot(first, file, `--user=root:${password}`);
  return file;
}

async function runCase(it: Case): Promise<void> {
  const restorers = restorersOf(it);
  const hasInterim = it.interim !== "none";
  // A Quoin with quotas takes no etcd as its peer.
  const hasQuota = it.writer === "quoin" && !(hasInterim && restorers.includes("quoin"));
  const file = await snapshotOf(it.writer, hasQuota);
  await using stack = new AsyncDisposableStack();
  const all = membersOf(stack, it.names, it.members);
  const voters = all.slice(0, it.members);
  for (const [i, member] of voters.entries())
    await restoreMember(member, voters, file, restorers[i]);
  const isEtcd = (i: number): boolean => hasInterim && restorers[i] !== "quoin";
  const start = (member: Member, i: number): Promise<void> =>
    started(member, { program: isEtcd(i) ? programOf(it.interim) : quoin });
  await Promise.all(voters.map(start));
  const learners: Member[] = [];
  if (hasInterim) {
    const [promoted, learner] = all.slice(it.members) as [Member, Member];
    const program = programOf(it.interim);
    await promote(voters, await addLearner(voters, promoted, { program }, asRoot), asRoot);
    voters.push(promoted);
    await addLearner(voters, learner, { program }, asRoot);
    learners.push(learner);
    await swap(
      voters.filter((_, i) => isEtcd(i)),
      learners,
    );
  }
  for (const member of voters) {
    using client = asRoot(member);
    const { kvs } = await until("a read", () => client.kv.get("leased"));
    assert.equal(String(Buffer.from(kvs[0]!.value)), "saved");
    const overQuota = () => client.kv.put("/t/large", "x".repeat(200));
    if (hasQuota && !hasInterim) await assert.rejects(overQuota, /database space exceeded/);
    else await until("a write", overQuota);
    if (hasQuota && hasInterim) assert.match(member.log(), /"warn".*quotas.*dropped/);
  }
  await assertOneCluster(voters, learners, asRoot);
}

export function testCases(cases: readonly Case[]): void {
  for (const it of cases) test(titleOf(it), needsEtcd, () => runCase(it));
}
