// What docs/systemd.md promises under "Which cluster a backup is of". The model knows what really
// happened to each data folder, and reads nothing of a manifest's origin.

import assert from "node:assert/strict";

export const keptDays = 2;
const graceDays = 7;

/** A first start, on an empty or a restored folder. Copies of the folder share the object. */
export interface Birth {
  readonly source?: Backup;
}

export interface Folder {
  readonly birth: Birth;
  readonly values: Readonly<Record<string, string>>;
  readonly lastBackup?: Backup;
}

export interface Backup {
  readonly key: string;
  readonly day: number;
  readonly machine: string;
  readonly values: Folder["values"];
  readonly life: Life;
}

/** One cluster, with no restore or fork between its backups. */
interface Life {
  readonly birth: Birth;
  /** Also the deleted ones, oldest first. */
  readonly backups: Backup[];
  /** The lives whose backups its retention may delete. A life that saves again leaves all these sets. */
  readonly replaced: Set<Life>;
}

const lastOf = ({ backups }: Life): Backup => backups.at(-1)!;
const rootOf = (birth: Birth): Birth => (birth.source ? rootOf(birth.source.life.birth) : birth);

const newestOfDays = (backups: readonly Backup[]): Backup[] =>
  [...new Map(backups.map((it) => [it.day, it])).values()].slice(-keptDays);

export class Model {
  /** Oldest first. */
  stored: Backup[] = [];
  readonly #hasFixedLabels: boolean;
  readonly #hasIds: boolean;
  /** The lives that clients may be using. False if the manual does not say whether a restore counts it. */
  readonly #candidates = new Map<Life, boolean>();

  constructor(setting: { readonly hasFixedLabels: boolean; readonly hasIds: boolean }) {
    this.#hasFixedLabels = setting.hasFixedLabels;
    this.#hasIds = setting.hasIds;
  }

  get newest(): Backup {
    return this.stored.at(-1)!;
  }

  get #lives(): Life[] {
    return [...new Set(this.stored.map(({ life }) => life))];
  }

  /** The last backups of the clusters that a restore must offer, and of those that it may. */
  get choices(): { readonly sure: Backup[]; readonly possible: Backup[] } {
    const possible = this.#lives.filter((it) => this.#candidates.has(it)).map(lastOf);
    return { sure: possible.filter(({ life }) => this.#candidates.get(life)), possible };
  }

  /** Whether a restore of the newest backup has to warn. Undefined if either is right. */
  get warns(): boolean | undefined {
    const [{ life }, lives] = [this.newest, this.#lives];
    const others = lives.filter((it) => it !== life);
    if (others.every((it) => it === this.#replacedParentOf(life))) return false;
    return others.some((it) => !lives.some(({ replaced }) => replaced.has(it))) || undefined;
  }

  save(folder: Folder, taken: Pick<Backup, "key" | "day" | "machine">): Backup {
    const last = folder.lastBackup;
    const goesOn = last !== undefined && last === lastOf(last.life) && this.stored.includes(last);
    const life = goesOn ? last.life : this.#begin(folder, taken.machine);
    const backup = { ...taken, values: folder.values, life };
    for (const { replaced } of this.#lives) replaced.delete(life);
    life.backups.push(backup);
    this.stored.push(backup);
    this.#candidates.set(life, true);
    return backup;
  }

  #begin({ birth, lastBackup }: Folder, machine: string): Life {
    const life: Life = { birth, backups: [], replaced: new Set() };
    const here = this.#lives.filter((it) => lastOf(it).machine === machine);
    if (lastBackup !== undefined) {
      // Without such a life, this is a replaced machine whose backups have all expired.
      if (this.#lives.some((it) => it.birth === birth)) this.#fork(birth, here);
      return life;
    }
    if (birth.source !== undefined || this.#hasFixedLabels) this.#candidates.clear();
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
    const parent = birth.source?.life;
    if (!parent || !replaced.has(parent) || lastOf(parent).machine !== backups[0]?.machine)
      return undefined;
    // etcd does not tell from which of several clusters it was restored.
    const isKnown =
      this.#hasIds || [...replaced].every((it) => it === parent || parent.replaced.has(it));
    return isKnown ? parent : undefined;
  }

  /** Checks what the retention of the newest backup's run has left, and forgets the rest. */
  prune(left: ReadonlySet<string>): void {
    const isLeft = ({ key }: Backup): boolean => left.has(key);
    for (const it of this.#needed()) assert.ok(isLeft(it), `retention has deleted ${it.key}`);
    const surplus = this.#expired().filter(isLeft);
    // A default lineage keeps the one backup which shows that its ancestor went on.
    const surplusMax = this.#hasFixedLabels || this.#lives.length === 1 ? 0 : 1;
    assert.ok(surplus.length <= surplusMax, `retention has left ${surplus.map(({ key }) => key)}`);
    this.stored = this.stored.filter(isLeft);
  }

  #needed(): Backup[] {
    const { life, day, machine } = this.newest;
    const own = this.stored.filter((it) => it.life === life || life.replaced.has(it.life));
    const isLastThere = (it: Backup): boolean =>
      it === it.life.backups.findLast((other) => other.machine === it.machine);
    const forks = this.#lives.filter((it) => it !== life && it.birth === life.birth);
    // Keys begin with their time.
    const isBeforeFork = (it: Backup): boolean =>
      forks.some(({ backups }) => it.key < backups[0]!.key);
    return [
      ...this.stored.filter((it) => !own.includes(it)),
      ...newestOfDays(own),
      ...own.filter(
        (it) => isLastThere(it) && day - Math.max(it.day, life.backups[0]!.day) < graceDays,
      ),
      ...own.filter((it) => isBeforeFork(it) && it.life === life && it.machine !== machine),
    ];
  }

  #expired(): Backup[] {
    const { life, machine } = this.newest;
    const parent = this.#replacedParentOf(life);
    // A long pause may be a clock's jump, so only stored backups prove that the week is over.
    const provenDays = this.stored.find((it) => it.life === life)!.day - life.backups[0]!.day;
    const ruled = this.stored
      .filter(
        (it) =>
          it.life === life ||
          (it.life === parent && (it !== lastOf(parent) || provenDays > graceDays)),
      )
      .filter((it) => it.machine === machine && it.machine === lastOf(it.life).machine);
    return ruled.filter((it) => !newestOfDays(ruled).includes(it));
  }
}
