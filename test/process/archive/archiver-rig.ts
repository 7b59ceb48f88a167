// `quoin backup archive` as a process, and what it has stored.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { createMembers, type Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { Hopeless, NotYet, until } from "../../../rigs/until.ts";
import { type ArchiveStore, readArchive, readBatches } from "../../../src/backup/archive/index.ts";
import { Keyring } from "../../../src/backup/encryption/keyring.ts";
import { type ArchiverStatus, archiverStatusMessage } from "../../../src/backup/index.ts";
import { openDestination } from "../../../src/backup/storage/destination.ts";
import { unpackEntries } from "../../../src/client/archive/index.ts";
import { Client } from "../../../src/client/index.ts";
import { jsonFields } from "../../../src/lib/text/json-fields.ts";
import { type EndedJob, type RunningJob, startJobOf, tempDir } from "../backup/backup-rig.ts";

export class Archiver implements AsyncDisposable {
  log = "";
  readonly job: RunningJob;

  constructor(flags: readonly string[], env: NodeJS.ProcessEnv = {}, entry?: string) {
    const usual = ["--cluster=ns/c", "--lineage=l", "--interval=1s"];
    this.job = startJobOf(entry, env, "archive", ...usual, ...flags);
    this.job.child.stderr?.on("data", (text: string) => {
      this.log += text;
    });
  }

  get status(): ArchiverStatus | undefined {
    const lines = this.log.split("\n").map(jsonFields);
    return lines.findLast(({ msg }) => msg === archiverStatusMessage)?.["status"] as ArchiverStatus;
  }

  says(what: string, isSo: (status: ArchiverStatus) => unknown): Promise<ArchiverStatus> {
    const look = (): ArchiverStatus => {
      const { status } = this;
      if (status !== undefined && isSo(status)) return status;
      throw new (this.job.child.exitCode === null ? NotYet : Hopeless)(this.log.slice(-3000));
    };
    return until(`the archiver to report ${what}`, look, 90);
  }

  /** Resolves when all writes that were acknowledged before the call can be restored. */
  complete(): Promise<ArchiverStatus> {
    const now = new Date().toISOString();
    return this.says(
      "all writes",
      (it) => it.state === "Archiving" && (it.completeTime ?? "") > now,
    );
  }

  stop(signal: NodeJS.Signals): Promise<EndedJob> {
    this.job.child.kill(signal);
    return this.job.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
  }
}

export interface ArchivedCluster extends AsyncDisposable {
  readonly folder: string;
  readonly directory: string;
  readonly members: readonly Member[];
  readonly client: Client;
  /** For the archiver: the endpoints and the storage. */
  readonly flags: readonly string[];
  readonly store: ArchiveStore;
}

export async function startCluster(
  count: number,
  flags: string[] = [],
  program: Program = quoin,
): Promise<ArchivedCluster> {
  await using stack = new AsyncDisposableStack();
  const { path: folder } = stack.use(await tempDir());
  const members = (await createMembers(program, folder, count, flags)).map((it) => stack.use(it));
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  const endpoints = members.map((member) => member.endpoint);
  const client = stack.use(new Client({ endpoints }));
  const directory = join(folder, "shelf");
  mkdirSync(directory);
  const store = await storeIn(directory);
  const own = stack.move();
  return {
    folder,
    directory,
    members,
    client,
    store,
    flags: [`--endpoints=${endpoints}`, `--directory=${directory}`],
    [Symbol.asyncDispose]: () => own.disposeAsync(),
  };
}

export const storeIn = async (directory: string, keys = new Keyring()): Promise<ArchiveStore> => ({
  destination: await openDestination({ kind: "directory", directory }),
  keys,
  prefix: "ns/c/",
});

/** The numbers N of the values `<write N>` in the newest history, in the order of its log. */
export async function archivedWrites(store: ArchiveStore): Promise<number[]> {
  const history = (await readArchive(store)).histories.at(-1)!;
  const { start } = history.record!;
  const writes: number[] = [];
  let reached = start.index;
  for await (const batch of readBatches(store, history, start, history.runs.at(-1)!.last)) {
    for (const { index, data } of unpackEntries(batch)) {
      const [, number] = /<write (\d+)>/.exec(Buffer.from(data).toString("latin1")) ?? [];
      if (index > reached && number !== undefined) writes.push(Number(number));
      reached = Math.max(reached, index);
    }
  }
  return writes;
}
