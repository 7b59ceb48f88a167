// A cluster that etcd has formed, and whose members come and go.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { createMembers, etcd, Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { shownName } from "../../../src/core/auth/index.ts";
import { hexId, type MemberId } from "../../../src/core/types.ts";
import { readDigest } from "../../../src/operator/etcd/digest.ts";

export const needsGo = etcd("etcd35") === undefined && "real etcd needs Go to build";

/** Folders of e2e/tools, and their cluster versions. */
export const releases = [
  ["etcd35-early", "3.5.0"],
  ["etcd35", "3.5.0"],
  ["etcd36", "3.6.0"],
  ["etcd", "3.7.0"],
] as const;

export const rootUser = { name: "root", password: "secret" };

export const fetchDigest = (learner: Member, revision: number | string, user = rootUser) =>
  fetch(`${learner.endpoint}/quoin/digest?revision=${revision}`, {
    headers: { authorization: `Basic ${btoa(`${user.name}:${user.password}`)}` },
  });

/** A member's users and roles in its own order, with each name as Quoin shows it. */
export async function authOf({ auth }: Client) {
  const users = (await auth.userList()).users.map(async (name) => {
    return [shownName(name), (await auth.userGet(name)).roles.map(shownName)] as const;
  });
  const [allUsers, { roles }] = await Promise.all([Promise.all(users), auth.roleList()]);
  const withPermissions = roles.map(async (name) => {
    // etcd 3.5 shows the stored permissions of root, and later releases show all keys.
    return [shownName(name), name === "root" ? [] : (await auth.roleGet(name)).perm] as const;
  });
  const allRoles = await Promise.all(withPermissions);
  const { enabled, authRevision } = await auth.status();
  return { users: allUsers, roles: allRoles, enabled, authRevision };
}

const commonFlags = ["--snapshot-count=50", "--strict-reconfig-check=false", "--bcrypt-cost=4"];

export class MixedCluster {
  readonly folder = mkdtempSync(join(tmpdir(), "quoin-older-"));
  readonly etcd: Program;
  /** The current members, oldest first. */
  members: Member[] = [];
  readonly #ever: Member[] = [];
  #etcdFlags: readonly string[] = [];
  #hasAuth = false;

  constructor(t: TestContext, tool: string) {
    this.etcd = etcd(tool)!;
    t.after(async () => {
      await Promise.all(this.#ever.map((m) => m[Symbol.asyncDispose]()));
      if (t.passed) rmSync(this.folder, { recursive: true });
      else t.diagnostic(`the members' logs are in ${this.folder}`);
    });
  }

  async form(count: number, flags: readonly string[] = []): Promise<Member[]> {
    this.#etcdFlags = [...commonFlags, ...flags];
    this.members = await createMembers(this.etcd, this.folder, count, this.#etcdFlags);
    this.#ever.push(...this.members);
    for (const m of this.members) m.start();
    await Promise.all(this.members.map((m) => m.ready()));
    await until("a cluster version", async () => /^3\.[1-9]/.test(await this.version()));
    return [...this.members];
  }

  /** Runs `f` once, with a client of only this member. */
  async at<T>(member: Member, f: (client: Client) => Promise<T>): Promise<T> {
    if (!member.running) throw new Hopeless(`${member.name} has ended\n${member.logTail()}`);
    const user = this.#hasAuth && { user: rootUser };
    using client = new Client({ endpoints: [member.endpoint], ...user });
    return await f(client);
  }

  /** Repeats `f` until it succeeds, because requests are lost when the leader changes. */
  retry<T>(what: string, member: Member, f: (client: Client) => Promise<T | false>): Promise<T> {
    return until(`${what} at ${member.name}`, () => this.at(member, f));
  }

  async enableAuth(): Promise<void> {
    await this.at(this.members[0]!, async ({ auth }) => {
      await auth.userAdd(rootUser.name, rootUser.password);
      await auth.userGrantRole(rootUser.name, "root");
      await auth.enable();
    });
    this.#hasAuth = true;
  }

  async version(): Promise<string> {
    const answer = await fetch(`${this.members[0]!.peerUrl}/version`);
    return ((await answer.json()) as { etcdcluster: string }).etcdcluster;
  }

  /** Adds a member, and starts it without data. */
  async add(
    program: Program,
    learner = true,
    more: readonly string[] = [],
    firstEnv = {},
  ): Promise<Member> {
    const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
    const name = `${program.name}${this.#ever.length + 1}`;
    const peerUrl = `http://127.0.0.1:${peerPort}`;
    const { header } = await this.retry("an addition", this.members[0]!, (c) =>
      c.cluster.memberAdd([peerUrl], { learner }),
    );
    for (const m of this.members) {
      const listed = async () => (await fetch(`${m.peerUrl}/members`)).text();
      await until("the addition to be applied", async () => (await listed()).includes(peerUrl));
    }
    const id = `--quoin-cluster-id=${hexId(header!.clusterId)}`;
    const own =
      program === quoin ? [...commonFlags, "--snapshot-catchup-entries=10", id] : this.#etcdFlags;
    const all = [...this.members, { name, peerUrl }];
    const member = new Member({
      program,
      name,
      folder: this.folder,
      clientPort,
      peerPort,
      initialCluster: all.map((m) => `${m.name}=${m.peerUrl}`).join(),
      flags: ["--initial-cluster-state=existing", ...own, ...more],
    });
    this.members.push(member);
    this.#ever.push(member);
    member.start({ env: firstEnv });
    return member;
  }

  async idOf(member: Member): Promise<MemberId> {
    const asked = this.members.find((m) => m.running)!;
    const { members } = await this.retry("a list", asked, (c) => c.cluster.memberList());
    return members.find((m) => m.peerURLs.includes(member.peerUrl))!.id;
  }

  async promote(learner: Member, through: Member): Promise<void> {
    const id = await this.idOf(learner);
    await this.retry("a promotion", through, (c) => c.cluster.memberPromote(id));
    await this.revision(learner);
  }

  async remove(member: Member, through: Member): Promise<void> {
    const id = await this.idOf(member);
    await this.retry("a removal", through, (c) => c.cluster.memberRemove(id));
    this.members = this.members.filter((m) => m !== member);
    await member.stop("SIGKILL");
  }

  async lead(member: Member): Promise<void> {
    const id = await this.idOf(member);
    await until(`${member.name} to lead`, async () => {
      for (const m of this.members.filter(({ running }) => running)) {
        const { endpoint } = m;
        const { leader, header } = await this.at(m, (c) => c.maintenance.status(endpoint));
        if (leader !== header!.memberId) continue;
        if (m === member) return true;
        await this.at(m, (c) => c.maintenance.moveLeader(id, { endpoint }));
      }
      return false;
    });
  }

  /** By a linearizable read, so the member has then caught up. */
  async revision(member: Member): Promise<number> {
    return (await this.retry("a read", member, (c) => c.kv.get("x"))).header!.revision;
  }

  /** Makes the running members drop their log, so that any other member needs a snapshot. */
  async dropLog(): Promise<void> {
    const running = this.members.filter((m) => m.running);
    await this.retry("writes", running[0]!, async ({ kv }) => {
      for (let i = 0; i < 200; i++) await kv.put(`filler/${i % 20}`, `${i}`);
      return kv.compact((await kv.delete("filler/0")).header!.revision, { physical: true });
    });
    // Early releases of 3.5 have no flag for the entries that they keep, but a restart drops them.
    for (const m of running) {
      await this.retry("a write", m, (c) => c.kv.put("restarted", m.name));
      await m.stop("SIGKILL");
      m.start();
      await this.revision(m);
    }
  }

  /** Compares a Quoin learner's page with a voter's keys. */
  async assertLearnerAgrees(learner: Member, voter: Member): Promise<void> {
    const revision = await this.revision(voter);
    const page = await until("the learner's hash", async () => {
      if (!learner.running) throw new Hopeless(learner.logTail());
      const answer = await fetchDigest(learner, revision);
      return answer.ok && answer.json();
    });
    assert.deepEqual(page, { digest: await this.at(voter, (c) => readDigest(c, revision)) });
  }

  /** Writes at every member, then compares their histories and their member lists. */
  async assertAgreement(): Promise<void> {
    for (const m of this.members) await this.retry("a write", m, (c) => c.kv.put(m.name, "x"));
    const states: unknown[] = [];
    for (const m of this.members) {
      const revision = await this.revision(m);
      const { hash } = await this.at(m, (c) => c.maintenance.hashKv(m.endpoint, revision));
      const { members } = await this.at(m, (c) => c.cluster.memberList());
      states.push({ revision, hash, members });
      assert.deepEqual(states.at(-1), states[0], m.name);
    }
  }
}
