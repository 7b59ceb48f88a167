// Random work for an archived cluster, and the programs that read its archive.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { Hopeless, NotYet, until } from "../../../rigs/until.ts";
import { type StandbyStatus, standbyStatusMessage } from "../../../src/backup/index.ts";
import type { Client } from "../../../src/client/index.ts";
import type { LeaseId } from "../../../src/core/types.ts";
import { jsonFields } from "../../../src/lib/text/json-fields.ts";
import type { Random } from "../../../src/ports/index.ts";
import { rpcpb } from "../../../src/proto/index.ts";
import {
  contents,
  type EndedJob,
  type RunningJob,
  runJob,
  startJobOf,
  startJobWith,
} from "../backup/backup-rig.ts";
import type { ArchivedCluster } from "./archiver-rig.ts";

export const withV2 = ["--enable-v2"];
let serial = 0;

/** One random request, which makes at most one entry. */
export async function step({ client, members }: ArchivedCluster, random: Random): Promise<void> {
  const key = (): string => `key${random.below(12)}`;
  const put = () => ({
    requestPut: rpcpb.newPutRequest({
      key: Buffer.from(key() + serial++),
      value: Buffer.from("t"),
    }),
  });
  const any = <T>(some: readonly T[]): T | undefined => some[random.below(some.length || 1)];
  const lease = async () => any((await client.lease.leases()).leases)?.id;
  const steps: (() => Promise<unknown>)[] = [
    () => client.kv.put(key(), `value ${serial++}`),
    () => client.kv.delete(key(), { rangeEnd: key() }),
    () => client.kv.txn({ success: [put(), put()].map((it) => rpcpb.newRequestOp(it)) }),
    () => client.lease.grant(3600),
    () => client.lease.grant(7200),
    async () => client.kv.put(key(), "leased", { lease: (await lease()) ?? (0n as LeaseId) }),
    async () => {
      const id = await lease();
      return id && client.lease.revoke(id);
    },
    async () => {
      // HashKV refuses the compacted revision itself.
      const compacting = client.kv.compact((await client.kv.get("key")).header!.revision - 1);
      await compacting.catch((error: Error) => assert.match(error.message, /has been compacted/));
    },
    () => client.auth.userAdd(`user${serial++}`, "", { noPassword: true }),
    async () => {
      const user = any((await client.auth.userList()).users);
      return user && random.below(2) === 0 && client.auth.userDelete(user);
    },
    async () => {
      const url = `${members[0]!.endpoint}/v2/keys/${key()}?value=${serial++}`;
      assert.ok((await fetch(url, { method: "PUT" })).ok);
    },
  ];
  await any(steps)!();
}

/** Ends with a put, so that its last revision names the whole state. */
export async function work(cluster: ArchivedCluster, random: Random): Promise<void> {
  for (let left = 10 + random.below(30); left > 0; left--) await step(cluster, random);
  await cluster.client.kv.put("last", String(serial++));
}

export async function stateOf(member: Member, revision = 0) {
  using client: Client = member.client();
  // This read is linearizable, so the member has caught up for the others.
  const keys = await contents(member.endpoint);
  const { hash, header } = await client.maintenance.hashKv(member.endpoint, revision);
  const v2 = (await (await fetch(`${member.endpoint}/v2/keys?sorted=true`)).json()) as object;
  return {
    hash,
    v2,
    revision: revision || header!.revision,
    keys,
    leases: (await client.lease.leases()).leases.map(({ id }) => String(id)).sort(),
    users: (await client.auth.userList()).users,
  };
}

export type ClusterState = Awaited<ReturnType<typeof stateOf>>;

/** What a Job needs to reach a storage. */
export interface JobStorage {
  readonly flags: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

export const folderStorage = ({ directory }: ArchivedCluster): JobStorage => ({
  flags: [`--directory=${directory}`],
  env: {},
});

/** A bump would compact the revisions that the tests compare. A later flag replaces this one. */
const noBump = "--revision-bump=0";

/** The first member of a new cluster, and the flags that create its data. */
export async function newSeed(cluster: ArchivedCluster, storage = folderStorage(cluster)) {
  const member = (
    await createMembers(quoin, join(cluster.folder, `seed${serial++}`), 1, withV2)
  )[0]!;
  const flags = [
    ...storage.flags,
    ...[`--data-dir=${member.dataDir}`, "--name=m1"],
    ...[`--initial-cluster=m1=${member.peerUrl}`, `--initial-cluster-token=new${serial}`],
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
  /** v2 soon records the new member's ID, so HashKV is taken at the wanted revision. */
  const stateAt = async (revision: number): Promise<ClusterState> => {
    await using running = member;
    running.start();
    await running.ready();
    return await stateOf(running, revision);
  };
  const assertHas = async (wanted: ClusterState): Promise<void> =>
    assert.deepEqual(await stateAt(wanted.revision), wanted);
  const restore = (...more: string[]): Promise<EndedJob> =>
    startJobWith(storage.env, "restore", ...flags, noBump, ...more).ended;
  return { member, flags, stateAt, assertHas, restore };
}

/** Takes a backup, which is a base. */
export async function save(cluster: ArchivedCluster, ...flags: string[]) {
  const names = [
    "--cluster=ns/c",
    "--lineage=l",
    "--backup=ns/b",
    `--scratch-dir=${cluster.folder}`,
  ];
  const { report, log } = await runJob("save", ...cluster.flags, ...names, ...flags);
  assert.ok(report?.outcome === "Succeeded" && report.manifest?.archive, log);
  return { message: report.message, manifest: report.manifest };
}

export class Standby implements AsyncDisposable {
  log = "";
  readonly job: RunningJob;
  readonly #file: string;

  constructor(
    cluster: ArchivedCluster,
    flags: readonly string[],
    env: NodeJS.ProcessEnv = {},
    entry?: string,
  ) {
    this.#file = join(cluster.folder, "promote");
    const own = ["--cluster=ns/c", "--interval=1s", `--promote-file=${this.#file}`, noBump];
    this.job = startJobOf(entry, env, "standby", ...own, ...flags);
    this.job.child.stderr?.on("data", (text: string) => {
      this.log += text;
    });
  }

  says(what: string, isSo: (status: StandbyStatus) => unknown): Promise<StandbyStatus> {
    const look = (): StandbyStatus => {
      const lines = this.log.split("\n").map(jsonFields);
      const status = lines.findLast(({ msg }) => msg === standbyStatusMessage)?.["status"];
      if (status !== undefined && isSo(status as StandbyStatus)) return status as StandbyStatus;
      throw new (this.job.child.exitCode === null ? NotYet : Hopeless)(this.log.slice(-3000));
    };
    return until(`the standby to report ${what}`, look, 90);
  }

  /** Kills it as soon as it logs this. Resolves when it has ended, also if it did so first. */
  async killedAt(pattern: RegExp): Promise<void> {
    this.job.child.stderr?.on(
      "data",
      () => pattern.test(this.log) && this.job.child.kill("SIGKILL"),
    );
    await this.job.ended;
    assert.match(this.log, pattern);
  }

  ask(text: string): void {
    writeFileSync(this.#file, text);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.job.child.kill("SIGKILL");
    await this.job.ended;
  }
}
