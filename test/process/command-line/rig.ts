// A member, and a shell beside it in which `quoin` runs as a user would run it.

import { rmSync } from "node:fs";
import { Hopeless, until } from "../../../rigs/until.ts";
import type { JobReport, ListedBackup, Manifest } from "../../../src/backup/index.ts";
import type { Site } from "../undo/rig.ts";

/** The backups in ./backups, oldest first. */
export async function backupsOf(site: Site): Promise<ListedBackup[]> {
  return JSON.parse((await site.run("quoin backup list backups -o json")).stdout).backups;
}

/** Starts the member at the same address, on the data that `fill` leaves in its folder. */
export async function replaceData(site: Site, fill?: () => Promise<unknown>): Promise<void> {
  await site.member.stop();
  rmSync(site.member.dataDir, { recursive: true });
  await fill?.();
  site.member.start();
  await site.member.ready();
}

export const revisionsIn = async (site: Site): Promise<unknown[]> =>
  (await backupsOf(site)).map((it) => it.revision);

/** Runs a command of `quoin backup` on ./backups. */
export const reportOf = async (
  site: Site,
  command: string,
  more = "",
  code = 0,
): Promise<JobReport> =>
  JSON.parse((await site.run(`quoin backup ${command} backups ${more}`, code)).stdout);

export const save = async (site: Site, more = ""): Promise<Manifest> =>
  (await reportOf(site, "save", more)).manifest!;

export const dryRun = (site: Site, more = "", code = 0): Promise<JobReport> =>
  reportOf(site, "restore", `--data-dir=new --dry-run ${more}`, code);

/** The flags with which a restore or a standby makes the data of this site's member. */
export const memberOf = ({ member: { dataDir, name, peerUrl } }: Pick<Site, "member">): string =>
  `--data-dir=${dataDir} --name=${name} --initial-advertise-peer-urls=${peerUrl} --initial-cluster=${name}=${peerUrl}`;

/** As docs/systemd.md does it. */
export const etcdutlRestore = (site: Pick<Site, "member">, key: string, token: string): string =>
  `etcdutl snapshot restore backups/${key} ${memberOf(site)} --initial-cluster-token=${token} ` +
  "--bump-revision=1000000000 --mark-compacted";

/** A command that runs until it is stopped. */
export class Daemon {
  #log = "";
  readonly #run: ReturnType<Site["spawn"]>;

  constructor(site: Site, line: string) {
    this.#run = site.spawn(line);
    this.#run.child.stderr?.on("data", (text: Buffer) => {
      this.#log += text;
    });
  }

  logs(what: string, has: (log: string) => boolean): Promise<unknown> {
    const look = (): boolean => {
      if (this.#run.child.exitCode !== null) throw new Hopeless(this.#log.slice(-3000));
      return has(this.#log);
    };
    return until(`the log to show ${what}`, look, 180);
  }

  /** The last status that an archiver or a standby has logged. */
  get status(): { revision?: number; history?: string; problem?: string } {
    const line = this.#log.match(/^.*"(archive|standby) status".*\n/gm)?.at(-1);
    return line === undefined ? {} : JSON.parse(line).status;
  }

  /** Resolves when an archiver has stored all writes that were acknowledged before the call. */
  async archived(): Promise<void> {
    const now = new Date().toISOString();
    const times = (log: string) => [...log.matchAll(/"Archiving".*"completeTime":"(.*?)"/g)];
    await this.logs("all writes", (log) => times(log).some((it) => it[1]! > now));
  }

  /** Resolves to the exit code. */
  async stop(): Promise<number | null> {
    this.#run.child.kill("SIGTERM");
    return (await this.#run.ended).code;
  }
}
