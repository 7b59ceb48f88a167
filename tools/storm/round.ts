// One round of a storm: a new cluster, troubles under load, and the checks of its history.

import { setTimeout as delay } from "node:timers/promises";
import { Network } from "../../rigs/network/network.ts";
import { until } from "../../rigs/until.ts";
import { issueCertificates } from "./certificates.ts";
import { catchUpSeconds, checkBound, checkHashes, mib } from "./check-members.ts";
import { checkOperations } from "./check-operations.ts";
import { checkOrder } from "./check-order.ts";
import { checkWatches } from "./check-watches.ts";
import { Cluster } from "./cluster.ts";
import type { Counts } from "./counts.ts";
import { Dice } from "./dice.ts";
import { Finding, type History, newHistory, showTime } from "./history.ts";
import type { Host, Kind, Site } from "./host.ts";
import { Load, sampleHash } from "./load.ts";
import { timelineOf } from "./timeline.ts";
import { clientInterludes, clientTroubles } from "./troubles/clients.ts";
import { memberTroubles, moveLeader, upgrade } from "./troubles/members.ts";
import { networkDelay, networkTroubles } from "./troubles/network.ts";
import { enableAuth, permissionChange } from "./troubles/permissions.ts";
import { recoveries } from "./troubles/recoveries.ts";
import type { Trouble } from "./troubles/scene.ts";

const mainTroubles = [...memberTroubles, ...clientTroubles, permissionChange];
/**
 * These troubles write more than the model can follow, or lose history. So they run between two
 * histories, with their own clients and checks. If several are selected, the recoveries come first,
 * while the database is small.
 */
const interludes = [...recoveries, ...clientInterludes];
/** The troubles that can be selected. */
export const troubleNames = [...mainTroubles, ...networkTroubles, ...interludes].map(
  ({ name }) => name,
);

export interface RoundOptions extends Pick<Site, "folder" | "programs" | "faketime"> {
  readonly seed: number;
  /** New troubles begin for this long. */
  readonly seconds: number;
  /** The names of the only troubles to run, or none to run all. */
  readonly selected: readonly string[];
  /** The folder of histcheck. */
  readonly porcupine: string;
  readonly counts: Counts;
  readonly say: (line: string) => void;
}

/** What a seed decides before the first trouble. */
interface Plan {
  readonly name: string;
  readonly kinds: readonly Kind[];
  readonly flags: readonly string[];
  /** With TLS and authentication. */
  readonly isSecure: boolean;
}

/** Consecutive seeds take turns at the three kinds of cluster. */
function planOf(seed: number, dice: Dice): Plan {
  const size = dice.pick([1, 2, 3, 3, 3, 3, 4, 5]);
  const flags = [
    `--snapshot-count=${dice.pick([20, 50, 200])}`,
    `--snapshot-catchup-entries=${dice.pick([5, 50])}`,
    `--compaction-batch-limit=${dice.pick([20, 1000])}`,
    "--watch-progress-notify-interval=500ms",
    // The check refuses changes until all members have been connected for five seconds.
    "--strict-reconfig-check=false",
  ];
  const all = (kind: Kind, length: number): Kind[] => Array.from({ length }, () => kind);
  const common = { flags, isSecure: seed % 2 === 0 && seed % 3 !== 2 };
  if (seed % 3 === 0) return { name: "Quoin alone", kinds: all("quoin", size), ...common };
  if (seed % 3 === 2) return { name: "upgrade", kinds: all("release", size), ...common };
  const etcds = dice.between(1, Math.max(1, size - 1));
  const kinds = [...all("quoin", Math.max(1, size - etcds)), ...all("etcd", etcds)];
  return { name: "Quoin and etcd", kinds, ...common };
}

export class Round {
  /** The current history. A second one begins after the interlude. */
  history: History = newHistory();
  readonly #options: RoundOptions;
  readonly #dice: Dice;
  readonly #plan: Plan;
  readonly #begunMs = performance.now();
  readonly #now = (): number => performance.now() - this.#begunMs;

  constructor(options: RoundOptions) {
    this.#options = options;
    this.#dice = new Dice(options.seed);
    this.#plan = planOf(options.seed, this.#dice.fork());
  }

  /** Throws a Finding. All processes and mounts are gone when it settles. */
  async run(): Promise<void> {
    const { seed, seconds, folder, counts, say } = this.#options;
    const { kinds, flags, isSecure } = this.#plan;
    const name = `${this.#plan.name}${isSecure ? ", with TLS and authentication" : ""}`;
    say(`seed ${seed}: ${name} (${kinds.join(", ")}) ${flags.slice(0, 3).join(" ")}`);
    counts.add("Rounds", name);
    const certificates = isSecure ? issueCertificates(folder) : undefined;
    using network = new Network(certificates?.member);
    await using cluster = new Cluster({ ...this.#options, flags, network, certificates }, counts);
    await cluster.start(kinds);
    if (isSecure) await enableAuth(cluster);
    const loadDice = this.#dice.fork();
    const steps = this.#steps(cluster, this.#dice.fork());
    await this.#drive(cluster, loadDice, steps, seconds / 2);
    for (const interlude of this.#interludes(cluster)) {
      await this.#inflict(cluster, [interlude]);
      cluster.checkMemory();
      await cluster.clear();
    }
    this.history = newHistory(await cluster.clear());
    await this.#drive(cluster, loadDice, steps, seconds / 2);
    counts.add("Effects", "connections cut", network.affected.cut);
    counts.add("Effects", "connections not read", network.affected.stall);
    counts.add("Effects", "chunks delayed", network.affected.delay);
  }

  /** Records and judges one history. */
  async #drive(
    cluster: Cluster,
    dice: Dice,
    steps: Generator<Trouble[], never>,
    seconds: number,
  ): Promise<void> {
    const { counts } = this.#options;
    const { history } = this;
    await using load = new Load({ cluster, history, counts, now: this.#now }, dice);
    await load.passes(history.start + 50);
    const endMs = this.#now() + seconds * 1000;
    while (this.#now() < endMs || this.#isUnfinished(cluster)) {
      await this.#inflict(cluster, steps.next().value);
      await this.#recover(cluster, load);
    }
    await this.#finish(cluster, load);
    load.throwIfFailed();
    await this.#judge();
  }

  #allows(cluster: Cluster, { name, isPossible }: Trouble): boolean {
    const { selected } = this.#options;
    return (selected.length === 0 || selected.includes(name)) && (isPossible?.(cluster) ?? true);
  }

  /** On a slow machine, a history goes on until the upgrade and the selected troubles are done. */
  #isUnfinished(cluster: Cluster): boolean {
    const { selected, counts } = this.#options;
    const isDue = (it: Trouble): boolean =>
      this.#allows(cluster, it) && counts.get("Troubles", it.name) === 0;
    if (cluster.ofKind("release").length > 0) return true;
    return selected.length > 0 && [...mainTroubles, ...networkTroubles].some(isDue);
  }

  /** One interlude, or all that were selected. */
  #interludes(cluster: Cluster): Trouble[] {
    const allowed = interludes.filter((it) => this.#allows(cluster, it));
    return this.#options.selected.length > 0 ? allowed : [this.#dice.pick(allowed)];
  }

  /**
   * Yields the troubles that run together. The first release has known faults, such as sending a
   * proposal twice after a broken connection, so it meets only delays and orderly changes.
   */
  *#steps(cluster: Cluster, dice: Dice): Generator<Trouble[], never> {
    const isPossible = (trouble: Trouble): boolean => this.#allows(cluster, trouble);
    while (cluster.ofKind("release").length > 0) {
      yield [upgrade, networkDelay];
      if (isPossible(moveLeader)) yield [moveLeader];
    }
    /** Returns a function that draws one trouble, or none if none is possible. */
    const dealer = (troubles: readonly Trouble[]): (() => Trouble[]) => {
      const deck = dice.fork().deck(troubles);
      return () => {
        while (troubles.some(isPossible)) {
          const { value } = deck.next();
          if (isPossible(value)) return [value];
        }
        return [];
      };
    };
    const drawMain = dealer(mainTroubles);
    const drawNetwork = dealer(networkTroubles);
    for (;;) {
      const lone = dice.chance(20) ? drawNetwork() : [];
      if (lone.length > 0) yield lone;
      const [trouble] = drawMain();
      if (trouble === undefined) yield drawNetwork();
      else yield !trouble.isAlone && dice.chance(50) ? [trouble, ...drawNetwork()] : [trouble];
    }
  }

  async #inflict(cluster: Cluster, troubles: readonly Trouble[]): Promise<void> {
    const { counts } = this.#options;
    const leader = await cluster.leader();
    const kinds: Kind[] = this.#plan.kinds.includes("etcd") ? ["quoin", "etcd"] : ["quoin"];
    cluster.checkMemory();
    const results = await Promise.allSettled(
      troubles.map(async ({ name, run }) => {
        const say = (text: string): void =>
          this.#options.say(`  ${showTime(this.#now())}  ${name}: ${text}`);
        await run({ cluster, dice: this.#dice.fork(), counts, leader, kinds, say });
        counts.add("Troubles", name);
      }),
    );
    const failure = results.find((result) => result.status === "rejected");
    if (failure === undefined) return;
    // A trouble also fails if its member crashes. The crash is then the finding.
    const crashed = cluster.hosts.find(({ member }) => !member.running && !member.killedBy);
    const isExplained = failure.reason instanceof Finding || crashed === undefined;
    throw isExplained ? failure.reason : await crashed.exitFinding();
  }

  /** Waits until all members serve and the load writes again. Then it samples the members. */
  async #recover(cluster: Cluster, load: Load): Promise<void> {
    const { counts } = this.#options;
    const healedMs = this.#now();
    await load.passes(await cluster.serving());
    counts.peak("time to recover, ms", this.#now() - healedMs);
    counts.peak("members", cluster.hosts.length);
    // The next trouble meets a cluster that is under full load again.
    await delay(500);
    const revision = await cluster.serving();
    // The second read makes every member apply that revision.
    await cluster.serving();
    // A compaction may overtake the revision, and then this sample is left out.
    await Promise.allSettled(cluster.hosts.map((it) => sampleHash(this.history, it, revision)));
    for (const host of cluster.ofKind("quoin")) {
      counts.peak("disk of a Quoin member after a trouble, MiB", host.diskBytes() / mib);
    }
    cluster.checkMemory();
    load.throwIfFailed();
  }

  /** Ends the load, and records the final state of every member. */
  async #finish(cluster: Cluster, load: Load): Promise<void> {
    const { direct } = cluster.hosts[0]!;
    await load.stopWriting();
    await cluster.waitFor("all leases to expire", async () => {
      return (await direct.kv.get("l/", { prefix: true, countOnly: true })).count === 0;
    });
    for (const host of cluster.hosts) await load.readAll(host);
    await load.finishWatches();
    await cluster.waitFor("a compaction", async () => {
      await load.compact(direct, 1, {});
      return true;
    });
    await cluster.waitFor("hashes of all members at one revision", async () => {
      const revision = await cluster.serving();
      const samples = cluster.hosts.map((host) => sampleHash(this.history, host, revision));
      return new Set(await Promise.all(samples)).size === 1;
    });
    for (const host of cluster.ofKind("quoin")) await this.#checkDisk(host);
    cluster.checkMemory();
  }

  /** Space is freed in the background, so the member gets time to reach the bound. */
  async #checkDisk(host: Host): Promise<void> {
    const check = (): true => {
      checkBound("disk", host.label, host.diskBytes());
      return true;
    };
    await until(`${host.label} to free space`, check, catchUpSeconds).catch(check);
    this.#options.counts.peak("disk of a Quoin member at the end, MiB", host.diskBytes() / mib);
  }

  async #judge(): Promise<void> {
    const { counts, porcupine, folder } = this.#options;
    const { history } = this;
    const timeline = timelineOf(history.recorded, history.start);
    const placed = checkOperations(history, timeline);
    checkWatches(history, timeline);
    counts.add("Checked", "pairs of hashes", checkHashes(history.hashes));
    const isDecided = await checkOrder(placed, porcupine, folder);
    counts.add("Checked", `histories that porcupine ${isDecided ? "accepted" : "did not finish"}`);
    counts.add("Checked", "operations in order", placed.length);
    counts.add("Checked", "revisions", timeline.revision - history.start);
    const unanswered = placed.filter(({ returnMs }) => !Number.isFinite(returnMs));
    counts.add("Checked", "revisions without a response", unanswered.length);
    for (const { messages } of [...history.recorded, ...history.watches]) {
      counts.add("Checked", "watch sessions");
      for (const it of messages) {
        if (it.kind === "events") counts.add("Checked", "watch events", it.changes.length);
        else counts.add("Checked", `watch responses: ${it.kind}`);
      }
    }
  }
}
