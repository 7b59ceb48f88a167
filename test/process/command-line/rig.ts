// A member, and a shell beside it in which `quoin` runs as a user would run it.

import { rmSync } from "node:fs";
import { Hopeless, until } from "../../../rigs/until.ts";
import type { ListedBackup } from "../../../src/backup/index.ts";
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

export const save = async (
  site: Site,
  more = "",
): Promise<{ lineage: string; ancestors?: string[] }> =>
  JSON.parse((await site.run(`quoin backup save backups ${more}`)).stdout).manifest;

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
