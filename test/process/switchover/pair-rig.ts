// The two sides of a pair as processes, with the flags that the operator gives.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { type JobReport, pairVariables } from "../../../src/backup/index.ts";
import { ArchiveClient } from "../../../src/client/archive/index.ts";
import { type Client, isEtcdError, toText } from "../../../src/client/index.ts";
import { type ArchivedCluster, Archiver } from "../archive/archiver-rig.ts";
import { folderStorage, type JobStorage, newSeed, Standby } from "../archive/recover-rig.ts";
import { type RunningJob, startJobOf } from "../backup/backup-rig.ts";

export const here = "ns/c";
export const there = "dr/c";
const otherOf = (name: string): string => (name === here ? there : here);
const bump = ["--revision-bump=1000000000", "--mark-compacted"];

const variablesOf = (name: string, claim: string): NodeJS.ProcessEnv => ({
  [pairVariables.otherSide]: otherOf(name),
  [pairVariables.claim]: claim,
  [pairVariables.token]: claim,
});

type Seed = Awaited<ReturnType<typeof newSeed>>;

interface Side {
  readonly name: string;
  readonly member: Member;
  readonly client: Client;
  readonly flags: readonly string[];
  readonly ancestors: readonly string[];
  archiver?: Archiver;
}

interface FollowingSide {
  readonly name: string;
  readonly seed: Seed;
  readonly standby: Standby;
}

export async function reportOf(job: RunningJob): Promise<JobReport> {
  const { report, log } = await job.ended;
  assert.ok(report, log);
  return report;
}

export async function killAt({ child, ended }: RunningJob, pattern: RegExp): Promise<void> {
  child.stderr?.on("data", (text: string) => pattern.test(text) && child.kill("SIGKILL"));
  assert.match((await ended).log, pattern);
}

export async function lose({ member, archiver }: Side): Promise<void> {
  await archiver?.stop("SIGKILL");
  await member.stop("SIGKILL");
}

export const keysOf = async ({ client }: Side): Promise<string> =>
  (await client.kv.get("k", { prefix: true })).kvs.map(({ key }) => toText(key)).join();

export const assertClosed = ({ client }: Side): Promise<void> =>
  assert.rejects(client.kv.put("late", ""), (error) => isEtcdError(error, "Closed"));

/** Takes the operator's steps. */
export class Pair extends AsyncDisposableStack {
  readonly cluster: ArchivedCluster;
  readonly first: Side;
  readonly #storage: JobStorage;
  /** While it is set, the Jobs are those of an older release. */
  entry: string | undefined;
  knowsPairs = true;

  constructor(cluster: ArchivedCluster, storage = folderStorage(cluster)) {
    super();
    this.#storage = storage;
    this.cluster = this.use(cluster);
    this.first = this.#side(here, cluster.members[0]!, []);
  }

  #side(name: string, member: Member, ancestors: readonly string[]): Side {
    const flags = [`--cluster=${name}`, `--endpoints=${member.endpoint}`];
    return { name, member, client: this.use(member.client()), flags, ancestors };
  }

  async #serve(name: string, { member }: Seed, { manifest, message }: JobReport): Promise<Side> {
    assert.ok(manifest, message);
    this.use(member).start();
    await member.ready();
    return this.#side(name, member, [manifest.lineage, ...(manifest.ancestors ?? [])]);
  }

  get consentTimeFile(): string {
    return join(this.cluster.folder, "consent-time");
  }

  path(name: string, object: string): string {
    return join(this.cluster.directory, name, "archive/handovers", object);
  }

  job(command: string, ...flags: string[]): RunningJob {
    const job = startJobOf(
      this.entry,
      { ...this.#storage.env, ...(command === "reopen" && variablesOf(here, flags.join())) },
      command,
      ...this.#storage.flags,
      ...flags,
    );
    return this.adopt(job, ({ child }) => void child.kill("SIGKILL"));
  }

  lookUp(name: string, ...flags: string[]): RunningJob {
    return this.job("newest", `--cluster=${name}`, `--other-side=${otherOf(name)}`, ...flags);
  }

  claim(name: string, id: string, ...flags: string[]): Promise<JobReport> {
    const names = [`--cluster=${name}`, `--other-side=${otherOf(name)}`];
    return reportOf(this.job("claim", ...names, `--id=${id}`, `--token=${id}`, ...flags));
  }

  /** The reason of a refusal, "follows", "empty", or the side whose data is to be restored. */
  async verdict(name: string, ...flags: string[]): Promise<string | undefined> {
    const { reason, follows, empty, manifest } = await reportOf(this.lookUp(name, ...flags));
    return (
      reason ?? (follows && "follows") ?? (empty && "empty") ?? manifest?.key.slice(0, name.length)
    );
  }

  /** Resolves when the key can be restored. */
  async store(side: Side, key: string): Promise<void> {
    const flags = [
      ...this.#storage.flags,
      `--schedule=${side.name}`,
      `--lineage=l${side.member.endpoint.split(":").at(-1)}`,
    ];
    side.archiver ??= this.use(
      new Archiver(
        [...side.flags, ...flags],
        {
          ...this.#storage.env,
          BACKUP_ANCESTORS: side.ancestors.join(),
          [pairVariables.otherSide]: otherOf(side.name),
        },
        this.entry,
      ),
    );
    await side.client.kv.put(key, "");
    await side.archiver.complete();
  }

  async follow(name: string, wish = `TakeOver * ${name}`, kept?: Seed): Promise<FollowingSide> {
    const seed = kept ?? (await newSeed(this.cluster, this.#storage));
    const names = [
      `--cluster=${otherOf(name)}`,
      ...(this.knowsPairs ? [`--other-side=${name}`] : []),
    ];
    const standby = this.use(
      new Standby(
        this.cluster,
        [...seed.flags, ...names, ...bump],
        {
          ...this.#storage.env,
          ...variablesOf(name, seed.member.endpoint),
          [pairVariables.consentTimeFile]: this.consentTimeFile,
        },
        this.entry,
      ),
    );
    standby.ask(wish);
    return { name, seed, standby };
  }

  async promoted({ name, seed, standby }: FollowingSide): Promise<Side> {
    return await this.#serve(name, seed, await reportOf(standby.job));
  }

  handOver({ name, flags }: Side, id: string): RunningJob {
    return this.job("hand-over", ...flags, `--id=${id}`, `--standby=${otherOf(name)}`);
  }

  async switchOver(source: Side, id: string, wish?: string): Promise<Side> {
    const following = await this.follow(otherOf(source.name), wish);
    assert.equal((await reportOf(this.handOver(source, id))).handover?.outcome, "Taken");
    await assertClosed(source);
    await lose(source);
    return await this.promoted(following);
  }

  /** Closes the first cluster for a standby that has answered and stopped. Resolves to that standby's folder. */
  async closeWithoutTaker(id: string, kept?: Seed): Promise<Seed> {
    const announcing = this.handOver(this.first, id);
    const { client, member } = this.first;
    await until(
      "the announcement",
      async () =>
        (await new ArchiveClient(client).handover(member.endpoint, {})).handover?.id === id,
      90,
    );
    announcing.child.kill("SIGKILL");
    const { seed, standby } = await this.follow(there, undefined, kept);
    await until("the answer", () => existsSync(this.path(here, `${id}.ready.json`)), 90);
    await standby[Symbol.asyncDispose]();
    await killAt(this.handOver(this.first, id), /"state":"Stored"/);
    return seed;
  }

  async recreate(name: string, ...flags: string[]): Promise<Side> {
    const found = await reportOf(this.lookUp(name, ...flags));
    const { manifest, point } = found;
    assert.ok(manifest && point, found.message);
    const seed = await newSeed(this.cluster, this.#storage);
    const { code, log } = await seed.restore(
      `--key=${manifest.key}`,
      `--history=${point.history}`,
      `--target-index=${point.targetIndex}`,
      ...bump,
    );
    assert.equal(code, 0, log);
    return await this.#serve(name, seed, found);
  }
}
