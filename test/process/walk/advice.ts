// An admin who does what a warning says, and knows which cluster the clients use.

import assert from "node:assert/strict";
import { nameOf } from "./flags.ts";
import type { Jobs, Told } from "./jobs.ts";
import type { Backup } from "./story.ts";
import type { Storage, World } from "./world.ts";

/** Each round deals with one other cluster, and a walk makes one in a step at most. */
const roundsMax = 30;

/** `again` repeats the command. The clients must use the cluster of `first.newest`. */
export async function followAdvice(
  world: World,
  jobs: Jobs,
  first: Told,
  again: () => Promise<Told>,
): Promise<void> {
  const followed = new Set<string>();
  for (let told = first; told.warning !== undefined; told = await again()) {
    const { newest, warning } = told;
    world.diary.push(`  follows: ${warning}`);
    const advice = adviceIn(warning, world, jobs, newest);
    assert.ok(advice, "the warning has no advice");
    const isNew = !followed.has(advice.text) && followed.size < roundsMax;
    assert.ok(isNew, "the advice has not ended the warning");
    followed.add(advice.text);
    world.count(`advice: ${advice.kind}`);
    await advice.follow();
    // The next save with --verify=None would rightly warn of its own backup.
    if (advice.kind === "verify backups") return;
  }
}

interface Advice {
  readonly kind: string;
  readonly text: string;
  readonly follow: () => Promise<void>;
}

function adviceIn(warning: string, world: World, jobs: Jobs, newest: Backup): Advice | undefined {
  const leftOut = /newer backup (\S+) was not copied.* copy with --schedule=(\S+) --lineage=(\S+)/;
  const [text, key, schedule, lineage] = leftOut.exec(warning) ?? [];
  if (text !== undefined) {
    const backup = world.backupWith(key);
    if (backup.birth !== newest.birth) {
      const follow = () => deleteCluster(world, jobs, "backups", backup, newest);
      return { kind: "delete what is not copied", text, follow };
    }
    const follow = async (): Promise<void> => {
      jobs.labels = { schedule, lineage };
    };
    return { kind: "copy with other labels", text, follow };
  }
  if (/has no backup of schedule .*`quoin backup list` shows/.test(warning)) {
    const follow = async (): Promise<void> => {
      jobs.labels = newest.manifest;
    };
    return { kind: "copy with the listed labels", text: warning, follow };
  }
  const [command, line, uri = ""] = /`quoin backup (verify (\S+) --key=.*?)`/.exec(warning) ?? [];
  if (command !== undefined) {
    const storage = /copies\/?$/.test(uri) ? "copies" : "backups";
    const follow = async (): Promise<void> => {
      await world.succeed(line!, "quoin");
      await jobs.checkRestore(storage, newest);
    };
    return { kind: `verify ${storage}`, text: command, follow };
  }
  const [other, label, both] =
    /That cluster's backups have the (?:ID|lineage) (\S+?)( in both storages)?\. /.exec(warning) ??
    [];
  if (other === undefined) return undefined;
  const warned: Storage = warning.includes("about the second storage") ? "copies" : "backups";
  const storages: Storage[] = both ? ["copies", "backups"] : [warned];
  const named = world.storedIn(warned, nameOf(newest.flags)).find((it) => labelOf(it) === label);
  assert.ok(named, `no backup has ${label}`);
  return {
    kind: storages.map((it) => `delete ${it}`).join(", "),
    text: `${other}${named.key}`,
    follow: async () => {
      for (const storage of storages) await deleteCluster(world, jobs, storage, named, newest);
    },
  };
}

const labelOf = ({ manifest }: Backup): string => manifest.origin?.line?.id ?? manifest.lineage;

/** Deletes `named`, and the backups that `quoin backup list` shows with the same ID, or else the same lineage. */
async function deleteCluster(
  world: World,
  jobs: Jobs,
  storage: Storage,
  named: Backup,
  newest: Backup,
): Promise<void> {
  const doomed = world
    .storedIn(storage, nameOf(named.flags))
    .filter((it) => labelOf(it) === labelOf(named));
  const own = [...newest.past, newest];
  // The backups from before a fork are the other side's too.
  const isShared = (backup: Backup): boolean =>
    world.backups.some(
      (it) => !own.includes(it) && (it.past.includes(backup) || it.lookalikes.has(backup)),
    );
  // Without an ID, a new --lineage is how an admin says that this is another cluster.
  const isRelabelled = ({ birth, flags }: Backup): boolean =>
    birth.isEtcd && flags.labels === "" && own.some((it) => it.flags.labels !== "");
  // A folder that returns after the admin has deleted its line finds nothing to continue, and begins another.
  const isForgotten =
    storage === "copies" &&
    labelOf(named) !== labelOf(newest) &&
    !world.storedIn("backups", nameOf(named.flags)).some((it) => labelOf(it) === labelOf(named));
  for (const backup of doomed) {
    const passesForOther =
      !own.includes(backup) ||
      isShared(backup) ||
      isRelabelled(backup) ||
      isForgotten ||
      backup.lookalikes.size > 0;
    assert.ok(passesForOther && backup !== newest, `the advice deletes its own ${backup.key}`);
    await jobs.delete(storage, backup);
  }
}
