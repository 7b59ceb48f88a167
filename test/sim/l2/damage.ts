/**
 * Damages the disk of one stopped member at a time, while clients go on. The member must then catch
 * up or refuse its data by name. A member that refuses is replaced, as the operator would do it.
 *
 * The damage waits until the other members have everything that the victim had. Raft cannot keep an
 * entry or a vote that only the damaged disk held.
 */
import {
  BootError,
  type Member,
  type Reply,
  suggestsEngineDamage,
} from "../../../src/server/index.ts";
import type { SimRandom } from "../random.ts";
import { Violation } from "../world.ts";
import { askLeader, type Wait, type World2 } from "./cluster.ts";
import type { Host } from "./host.ts";
import { dataDir, snapDir, walDir } from "./options.ts";
import { urlOf } from "./transport.ts";

/** Called while the member runs. Returns what does the damage, which is false if the file is absent. */
type Damage = (host: Host, random: SimRandom) => () => boolean;

const sectorBytes = 512;
const rounds = 3;
const crashesMax = 10;
/** The codes of BootError that tell the operator that the data is lost. */
const lostData = ["corrupt", "behind", "mismatch", "half"];

/** Changes a random file whose name matches. `used` is its size without the zeros at its end. */
const inFile =
  (
    dir: string,
    name: RegExp,
    change: (bytes: Uint8Array, used: number, random: SimRandom) => Uint8Array | undefined,
  ): Damage =>
  ({ disk }, random) =>
  () => {
    const names = [...disk.sizes(dir).keys()].filter((n) => name.test(n));
    if (names.length === 0) return false;
    const chosen = random.chance(50) ? names.at(-1) : random.pick(names);
    disk.tamper(`${dir}/${chosen}`, (bytes) =>
      change(bytes, bytes.findLastIndex((byte) => byte !== 0) + 1, random),
    );
    return true;
  };

function flipBit(bytes: Uint8Array, used: number, random: SimRandom): Uint8Array {
  const at = random.below(used);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
  return bytes;
}

const sectorIn = (used: number, random: SimRandom): number =>
  random.below(Math.ceil(used / sectorBytes)) * sectorBytes;

const putBack =
  (dir: string, withEngines: boolean): Damage =>
  ({ disk, engines }) => {
    const restores = [disk.keep(dir), ...(withEngines ? [engines.keep()] : [])];
    return () => {
      for (const restore of restores) restore();
      return true;
    };
  };

const segment = /\.wal$/;

const damages: Readonly<Record<string, Damage>> = {
  "flipped bit in the log": inFile(walDir, segment, flipBit),
  "misdirected write in the log": inFile(walDir, segment, (bytes, used, random) => {
    const from = sectorIn(used, random);
    return bytes.copyWithin(sectorIn(used + sectorBytes, random), from, from + sectorBytes);
  }),
  "lost write in the log": inFile(walDir, segment, (bytes, used, random) => {
    const at = sectorIn(used, random);
    return bytes.fill(0, at, at + sectorBytes);
  }),
  "lost segment": inFile(walDir, segment, () => undefined),
  "flipped bit in a .snap file": inFile(snapDir, /\.snap$/, flipBit),
  "flipped bit in CURRENT": inFile(snapDir, /^CURRENT$/, flipBit),
  "lost CURRENT": inFile(snapDir, /^CURRENT$/, () => undefined),
  "rotten engine":
    ({ engines }) =>
    () => {
      engines.corrupt();
      return true;
    },
  "old disk": putBack(dataDir, true),
  "old log": putBack(walDir, false),
  "old engine": putBack(snapDir, true),
};

/** No data is lost with these, so the member must not refuse. */
const harmless = ["flipped bit in a .snap file", "lost CURRENT"];

/** Each damage is a new fault, so the time to heal starts again with it (`restartDeadline`). */
export async function damageDisks(
  w: World2,
  wait: Wait,
  restartDeadline: () => void,
): Promise<void> {
  const random = w.world.random.fork("damage");
  for (let round = 0; round < rounds; round++) {
    await allCatchUp(
      w,
      wait,
      w.list.filter((h) => !h.removed),
    );
    const victim = random.pick(w.serving);
    const others = w.serving.filter((h) => h !== victim);
    // A member has this file only after an install, so its chances are used more often.
    const hasCurrent = victim.disk.sizes(snapDir).has("CURRENT") && random.chance(50);
    const kind = random.pick(
      Object.keys(damages).filter((k) => k.includes("CURRENT") === hasCurrent),
    );
    const damage = (damages[kind] as Damage)(victim, random);
    await allCatchUp(w, wait, w.serving, random.between(1, 30));
    // A restart that an earlier crash scheduled can start the victim again.
    for (let tries = 0; tries < crashesMax && victim.running; tries++) {
      victim.crash("crash before damage");
      await allCatchUp(w, wait, others);
    }
    const isDamaged = damage();
    restartDeadline();
    w.world.note(isDamaged ? kind : "no damage", victim.actor);
    const refusal = await restart(w, wait, victim);
    if (isDamaged) w.happened(`${kind}: ${refusal === undefined ? "survived" : "refused"}`);
    if (refusal === undefined) continue;
    if (!isDamaged || harmless.includes(kind) || !namesLostData(refusal)) {
      throw new Violation(`${victim.name} ends after "${kind}" with ${refusal.stack}`);
    }
    await replace(w, wait, victim);
  }
  await allCatchUp(
    w,
    wait,
    w.list.filter((h) => !h.removed),
  );
}

/** Checks names, because a mutant has its own copies of the classes. */
const namesLostData = (error: Error & { code?: string }): boolean =>
  error.constructor.name === "LostEntries" ||
  (error.name === "BootError" && lostData.includes(error.code ?? ""));

/**
 * Waits until the hosts have applied `entries` new entries. It does not count acknowledged writes,
 * because on a very slow disk every client can time out.
 */
async function allCatchUp(
  w: World2,
  wait: Wait,
  hosts: readonly Host[],
  entries = 3,
): Promise<void> {
  await wait("catching up between damages", catchesUp(w, hosts, entries));
}

function catchesUp({ witness }: World2, hosts: readonly Host[], entries: number): () => boolean {
  const goal = witness.lastIndex + entries;
  return () => hosts.every((h) => (h.member?.appliedIndex ?? 0) >= goal);
}

/** Returns the error with which the process ends. Undefined if it catches up. */
async function restart(w: World2, wait: Wait, host: Host): Promise<Error | undefined> {
  let refusal: Error | undefined;
  host.onRefusal = (error) => {
    // After such an error, the real program makes its next start check every row (src/assembly/disk/engines.ts).
    const isFoundLate = host.member !== undefined && suggestsEngineDamage(error);
    refusal ??= isFoundLate ? new BootError("corrupt", error.message) : error;
    host.crash(`refuses: ${error.message}`, false);
  };
  // Raft throws out of `onMessages` if the leader knows of entries that the log lacks.
  const guard = (booted: Host, member: Member): void => {
    const onMessages = member.onMessages.bind(member);
    member.onMessages = (messages) => {
      try {
        onMessages(messages);
      } catch (error) {
        if (booted.onRefusal === undefined) throw error;
        booted.onRefusal(error as Error);
      }
    };
  };
  w.onBoot.push(guard);
  host.start();
  const hasCaughtUp = catchesUp(w, [host], 3);
  await wait(`refusal or repair by ${host.name}`, () => refusal !== undefined || hasCaughtUp());
  w.onBoot.pop();
  host.onRefusal = undefined;
  return refusal;
}

async function replace(w: World2, wait: Wait, old: Host): Promise<void> {
  old.removed = true;
  const slot = Math.max(...w.hosts.keys()) + 1;
  const find = (at: number) => w.configuration().find((m) => m.slot === at);
  /** Repeats a request at the leader until it has taken effect. */
  const change = async (
    request: (leader: Member, reply: Reply<unknown>) => void,
    isDone: () => boolean,
  ): Promise<void> => {
    while (!isDone()) {
      const isAnswered = await askLeader(w, wait, request);
      if (isAnswered === undefined) return;
      const soonestUs = w.world.nowUs + 100_000;
      await wait(`replacement of ${old.name}`, () => isAnswered() && w.world.nowUs > soonestUs);
      if (!isAnswered() || w.world.nowUs <= soonestUs) return;
    }
  };
  const id = find(old.slot)?.id as never;
  await change(
    (leader, reply) => leader.membership.remove(id, reply),
    () => !find(old.slot),
  );
  await change(
    (leader, reply) => leader.membership.add([urlOf(slot)], false, reply),
    () => find(slot) !== undefined,
  );
  const cluster = w.initialClusterFor(slot);
  if (cluster !== undefined) w.addHost(slot, { state: "existing", cluster });
}
