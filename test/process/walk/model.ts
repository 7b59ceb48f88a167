// What docs/quoin-backup.md#which-cluster-a-backup-is-of promises, if every save has the same flags and
// all members run the same program. It knows the story, and reads nothing of a manifest's origin.

import assert from "node:assert/strict";
import type { JobReport } from "../../../src/backup/index.ts";
import { keptDays } from "./flags.ts";
import { type Backup, type Birth, graceDays } from "./story.ts";

/** One cluster, with no restore or fork between its backups. */
interface Life {
  readonly birth: Birth;
  /** Also the deleted ones, oldest first. */
  readonly backups: Backup[];
  /** The lives whose backups its retention may delete. A life that saves again leaves all these sets. */
  readonly replaced: Set<Life>;
  readonly passesForRestored?: boolean;
}

/** Whether the report of a save or a restore is about a copy whose original may be alive. */
export const isRefusedCopy = ({ message }: JobReport): boolean =>
  message.includes("A restored copy has stored under this name");

const lastOf = ({ backups }: Life): Backup => backups.at(-1)!;
const rootOf = (birth: Birth): Birth => (birth.source ? rootOf(birth.source.birth) : birth);

/** The first backup of each of the last days, and the two newest. */
const keptByDays = (backups: readonly Backup[]): Backup[] => [
  ...[...Map.groupBy(backups, ({ day }) => day).values()].slice(-keptDays).map((it) => it[0]!),
  ...backups.slice(-2),
];

export class Model {
  /** Oldest first. */
  #stored: Backup[] = [];
  readonly #lifeOfBackup = new Map<Backup, Life>();
  readonly #hasFixedLabels: boolean;
  readonly #hasIds: boolean;
  /** The lives that clients may be using. False if the manual does not say whether a restore counts it. */
  readonly #candidates = new Map<Life, boolean>();

  constructor(setting: { readonly hasFixedLabels: boolean; readonly hasIds: boolean }) {
    this.#hasFixedLabels = setting.hasFixedLabels;
    this.#hasIds = setting.hasIds;
  }

  /** Takes note of a save, and checks its report, what its retention has left, and a plain restore. */
  check(backup: Backup, left: readonly Backup[], save: JobReport, restore: JobReport): void {
    this.#add(backup);
    const isQuiet = this.#warns === false;
    this.#prune(left);
    const isRefused = restore.reason === "AmbiguousSource";
    if (isRefusedCopy(restore)) this.#checkWait(restore);
    else this.#checkChoice(restore, isRefused);
    assert.equal(/would now refuse/.test(save.warning ?? ""), isRefused, save.message);
    if (isQuiet && !isRefusedCopy(restore)) assert.equal(save.warning, undefined);
    const isEmptied =
      backup.birth.source === undefined && !this.#lifeOf(backup).passesForRestored && this.#warns;
    if (isEmptied) assert.ok(save.warning, save.message);
  }

  /** The admin has deleted the backup. With it may go the evidence that another cluster has ended. */
  forget(backup: Backup): void {
    this.#stored = this.#stored.filter((it) => it !== backup);
    for (const life of this.#lives) this.#candidates.set(life, this.#candidates.get(life) ?? false);
  }

  lastOfLife(backup: Backup): Backup {
    return lastOf(this.#lifeOf(backup));
  }

  #lifeOf(backup: Backup): Life {
    return this.#lifeOfBackup.get(backup)!;
  }

  get #newest(): Backup & { readonly life: Life } {
    const backup = this.#stored.at(-1)!;
    return { ...backup, life: this.#lifeOf(backup) };
  }

  get #lives(): Life[] {
    return [...new Set(this.#stored.map((it) => this.#lifeOf(it)))];
  }

  /** The refusal offers an earlier life of another machine, and then the newest backup. */
  #checkWait({ message }: JobReport): void {
    const { key, life, machine } = this.#newest;
    const [first, second] = [...message.matchAll(/--key=(\S+)/g)].map((it) => it[1]);
    const original = this.#lives.find((it) => lastOf(it).key === first);
    assert.ok(original && original !== life && second === key, message);
    assert.notEqual(lastOf(original).machine, machine, message);
  }

  #checkChoice({ message, manifest, warning }: JobReport, isRefused: boolean): void {
    const possible = this.#lives.filter((it) => this.#candidates.has(it));
    const sure = possible.filter((it) => this.#candidates.get(it));
    const offered = isRefused
      ? [...message.matchAll(/--key=(\S+)/g)].map((it) => it[1])
      : [manifest?.key];
    // A refusal names six at most.
    for (const { key } of offered.length < 6 ? sure.map(lastOf) : [])
      assert.ok(offered.includes(key), `${key} is passed over: ${message}`);
    for (const key of offered)
      assert.ok(
        possible.some((it) => lastOf(it).key === key),
        `${key} is no candidate: ${message}`,
      );
    if (isRefused) return;
    assert.equal(manifest?.key, this.#newest.key);
    if (this.#warns !== undefined) assert.equal(warning !== undefined, this.#warns, message);
  }

  /** Whether a restore of the newest backup has to warn. Undefined if either is right. */
  get #warns(): boolean | undefined {
    const { life } = this.#newest;
    const lives = this.#lives;
    const others = lives.filter((it) => it !== life);
    if (others.every((it) => it === this.#replacedParentOf(life))) return false;
    // A parent on another machine gives a refusal at first, and later no warning.
    const parent = life.birth.source && this.#lifeOf(life.birth.source);
    const isUnreplaced = (it: Life): boolean => !lives.some(({ replaced }) => replaced.has(it));
    return others.some((it) => it !== parent && isUnreplaced(it)) || undefined;
  }

  #add(backup: Backup): void {
    const last = backup.past.at(-1);
    const goesOn = last && last === this.lastOfLife(last) && this.#stored.includes(last);
    const life = goesOn ? this.#resume(this.#lifeOf(last), backup.machine) : this.#begin(backup);
    this.#lifeOfBackup.set(backup, life);
    for (const { replaced } of this.#lives) replaced.delete(life);
    life.backups.push(backup);
    this.#stored.push(backup);
    this.#candidates.set(life, true);
  }

  /** A folder of etcd that is put back in place of its successor looks like a restore with the old token. */
  #resume(life: Life, machine: string): Life {
    const isReplacedHere = this.#lives.some(
      (it) => it.replaced.has(life) && lastOf(it).machine === machine,
    );
    if (this.#hasIds || this.#hasFixedLabels || !isReplacedHere) return life;
    for (const it of this.#candidates.keys()) this.#candidates.set(it, false);
    return { birth: life.birth, backups: [], replaced: new Set(), passesForRestored: true };
  }

  #begin({ birth, past, machine }: Backup): Life {
    const life: Life = { birth, backups: [], replaced: new Set() };
    const here = this.#lives.filter((it) => lastOf(it).machine === machine);
    if (past.length > 0) {
      const hasBirth = (it: Life): boolean => it.birth === birth;
      // A replaced machine whose backups have all expired is still known to its successor.
      const isRemembered = this.#lives.some(({ replaced }) => [...replaced].some(hasBirth));
      if (this.#lives.some(hasBirth) || !isRemembered) this.#fork(birth, here);
      return life;
    }
    if (birth.source !== undefined) this.#candidates.clear();
    const isRelated = (it: Life): boolean =>
      !this.#hasIds ||
      rootOf(it.birth) === rootOf(birth) ||
      (this.#hasFixedLabels && it === here.at(-1));
    for (const earlier of birth.source ? here.filter(isRelated) : [])
      for (const it of [earlier, ...earlier.replaced]) life.replaced.add(it);
    return life;
  }

  /** A folder that was put back ends its original. A copy on another machine stands beside it. */
  #fork(birth: Birth, here: readonly Life[]): void {
    for (const it of this.#candidates.keys()) {
      if (it.birth !== birth) this.#candidates.set(it, false);
      else if (here.includes(it)) this.#candidates.delete(it);
    }
  }

  #replacedParentOf({ birth, replaced, backups }: Life): Life | undefined {
    const parent = birth.source && this.#lifeOf(birth.source);
    if (!parent || !replaced.has(parent) || lastOf(parent).machine !== backups[0]?.machine)
      return undefined;
    // etcd does not tell from which of several clusters it was restored.
    const isKnown =
      this.#hasIds || [...replaced].every((it) => it === parent || parent.replaced.has(it));
    return isKnown ? parent : undefined;
  }

  /** Checks what the retention of the newest backup's run has left, and forgets the rest. */
  #prune(left: readonly Backup[]): void {
    const isLeft = (backup: Backup): boolean => left.includes(backup);
    for (const it of this.#needed()) assert.ok(isLeft(it), `retention has deleted ${it.key}`);
    const surplus = this.#expired().filter(isLeft);
    // A default lineage keeps the one backup which shows that its ancestor went on.
    const surplusMax = this.#hasFixedLabels || this.#lives.length === 1 ? 0 : 1;
    assert.ok(surplus.length <= surplusMax, `retention has left ${surplus.map(({ key }) => key)}`);
    this.#stored = this.#stored.filter(isLeft);
  }

  #needed(): Backup[] {
    const { life, day, machine } = this.#newest;
    const own = this.#stored.filter(
      (it) => this.#lifeOf(it) === life || life.replaced.has(this.#lifeOf(it)),
    );
    const isLastThere = (it: Backup): boolean =>
      it === this.#lifeOf(it).backups.findLast((other) => other.machine === it.machine);
    const isOfReplaced = (it: Backup): boolean => this.#lifeOf(it) !== life;
    const forks = this.#lives.filter((it) => it !== life && it.birth === life.birth);
    // Keys begin with their time.
    const isBeforeFork = (it: Backup): boolean =>
      forks.some(({ backups }) => it.key < backups[0]!.key);
    return [
      ...this.#stored.filter((it) => !own.includes(it)),
      ...keptByDays(own),
      ...own.filter(
        (it) => isLastThere(it) && day - Math.max(it.day, this.#firstDayOfWeek(it)) < graceDays,
      ),
      ...own.filter((it) => isOfReplaced(it) && day - this.#firstDayOfWeek(it) < graceDays),
      ...own.filter(
        (it) => isBeforeFork(it) && this.#lifeOf(it) === life && it.machine !== machine,
      ),
    ];
  }

  /** The day on which the backup's life was first replaced. For the newest life, it is its first day. */
  #firstDayOfWeek(backup: Backup): number {
    const { life } = this.#newest;
    const replacing = [...life.replaced].filter(({ replaced }) =>
      replaced.has(this.#lifeOf(backup)),
    );
    return Math.min(...[life, ...replacing].map(({ backups }) => backups[0]!.day));
  }

  #expired(): Backup[] {
    const { life, machine } = this.#newest;
    const parent = this.#replacedParentOf(life);
    // A long pause may be a clock's jump, so only stored backups prove that the week is over.
    const provenDays =
      this.#stored.find((it) => this.#lifeOf(it) === life)!.day - life.backups[0]!.day;
    const days = parent?.backups.map(({ day }) => day) ?? [];
    const waitDays = Math.max(graceDays, ...days.map((it, at) => 2 * (it - (days[at - 1] ?? it))));
    const ruled = this.#stored
      .filter(
        (it) => this.#lifeOf(it) === life || (this.#lifeOf(it) === parent && provenDays > waitDays),
      )
      .filter((it) => it.machine === machine && it.machine === this.lastOfLife(it).machine);
    return ruled.filter((it) => !keptByDays(ruled).includes(it));
  }
}
