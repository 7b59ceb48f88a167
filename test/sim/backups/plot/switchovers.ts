// Stories of handovers: back and forth, with other standbys of the same name, used IDs, and sources that change their mind.

import type { JobReport } from "../../../../src/backup/types.ts";
import type { SimRandom } from "../../random.ts";
import { checkHandover, mayBeRefused } from "../checks/handovers.ts";
import { Program } from "../program.ts";
import type { Site } from "./site.ts";
import type { Stage } from "./stage.ts";
import { Standby } from "./standby.ts";
import { otherName, seedOf } from "./transitions.ts";

/** Pauses after failures grow up to ten minutes. */
const patienceMs = 30 * 60_000;

/** One handover, with all that runs for it. */
interface Round {
  readonly id: string;
  readonly source: Site;
  /** The first has the handover's name, and a second one may have it too. */
  readonly standbys: Standby[];
  isOver: boolean;
}

export class Switchovers {
  readonly #stage: Stage;
  readonly #random: SimRandom;
  readonly #usedIds: string[] = [];

  constructor(stage: Stage, random: SimRandom) {
    this.#stage = stage;
    this.#random = random;
  }

  /** Resolves when one site serves again. */
  async next(): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { world } = stage.scene;
    const id = `move-${stage.scene.unique()}`;
    const round: Round = { id, source: stage.site, standbys: [], isOver: false };
    const wishes = [
      `TakeOver ${id} there`,
      ...(random.chance(50) ? [`TakeOver ${id} there`] : []),
      ...(random.chance(30) ? [`TakeOver ${id} elsewhere`] : []),
      ...this.#usedIds.slice(-1).map((it) => `TakeOver ${it} there`),
    ];
    for (const wish of wishes) {
      const standby = this.#addStandby(round);
      world.after(random.below(20_000), undefined, () => standby.writePromotionFile(wish));
    }
    await world.sleep(random.below(20_000));
    const handingOver = this.#repeat(round, "hand-over", ["--standby=there"]);
    const isRegretted = random.chance(40);
    if (isRegretted) await this.#reopen(round);
    else await this.#takeOver(round, handingOver);
    round.isOver = true;
    for (const program of stage.others) program.kill();
    const promotions = round.standbys.flatMap(({ promotion }) => promotion ?? []);
    checkHandover(stage.scene, id, round.source.life, promotions);
    for (const standby of round.standbys) standby.end();
    this.#usedIds.push(id);
  }

  #addStandby({ source, standbys }: Round): Standby {
    const { scene, keys, standbys: all } = this.#stage;
    const standby = new Standby(scene, keys, source.owner.name, `/promote/${scene.unique()}`);
    standbys.push(standby);
    all.push(standby);
    return standby;
  }

  /** Runs the command as a Job does: again after every kill, until it reports a final result. */
  async #repeat(round: Round, name: string, flags: string[]): Promise<JobReport | undefined> {
    const { scene, others } = this.#stage;
    const random = this.#random;
    const args = [name, `--id=${round.id}`, ...round.source.connectionFlags, ...flags];
    for (; !round.isOver; await scene.world.sleep(random.between(1, 3000))) {
      const program = new Program(scene, { name, clock: scene.clocks.of("job"), args });
      others.add(program);
      // The steps of a calm handover are only milliseconds apart.
      const victims = [
        program,
        ...round.source.archivers,
        ...round.standbys.map((it) => it.program),
      ];
      if (random.chance(70))
        scene.world.after(random.below(4000), undefined, () => random.pick(victims)?.kill());
      const report = await program.ended;
      others.delete(program);
      if (report?.outcome === "Succeeded" || report?.reason === "HandoverUsed") return report;
    }
    return undefined;
  }

  async #takeOver(round: Round, handingOver: Promise<JobReport | undefined>): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { world } = stage.scene;
    const { source, standbys } = round;
    const winner = () => standbys.find(({ promotion }) => promotion)?.promotion;
    let isRefused = false;
    void handingOver.then((report) => {
      isRefused =
        report?.reason === "HandoverUsed" && mayBeRefused(stage.scene, round.id, source.life);
    });
    if (!(await world.until(() => winner() !== undefined || isRefused, patienceMs))) {
      const statuses = JSON.stringify(standbys.map(({ status }) => status));
      return world.fail("a handover ends", `the standbys say ${statuses}`);
    }
    if (isRefused) return world.count("handover: refused after a second announcement");
    const { name } = source.owner;
    const owner = stage.newOwner(random.chance(50) ? name : otherName(name), winner());
    stage.site = stage.open(owner, seedOf(winner()) ?? { birth: "empty" });
    world.count("handover: taken");
    const report = await Promise.race([handingOver, world.sleep(patienceMs)]);
    if (report?.handover?.outcome !== "Taken")
      world.fail("a handover ends", `the source reports ${JSON.stringify(report)}`);
    // The closed source runs on, with its archiver and its schedule.
    await world.sleep(random.pick([0, 30_000, 120_000]));
    if (random.chance(40)) await this.#tempt(round);
    await this.#checkRestore(round);
    source.close(random.chance(50));
  }

  /** The archive of the closed source has stopped growing, which must not promote another standby. */
  async #tempt(round: Round): Promise<void> {
    const { world } = this.#stage.scene;
    if (round.source.owner.name === this.#stage.site.owner.name) return;
    this.#addStandby(round).writePromotionFile("IfSourceStopped");
    await world.sleep(90_000);
  }

  /** The source's name never gives its last state as the newest one. It gives the successor's, or refuses. */
  async #checkRestore({ source }: Round): Promise<void> {
    const { scene, site, restores } = this.#stage;
    const { name } = source.owner;
    const isWhole = (): boolean => site.status?.state === "Archiving";
    if (!(await scene.world.until(isWhole, patienceMs)))
      return scene.world.fail(
        "the archive heals",
        `its status stays ${JSON.stringify(site.status)}`,
      );
    const attempt = await restores.run({ name, target: { kind: "newest" } });
    const fail = (how: string): void => scene.world.fail("a closed source is over", how);
    if (attempt?.restored && attempt.restored.life !== site.life.id)
      fail(`a restore of ${name} gave life ${attempt.restored.life}`);
    const isFirst = scene.livesOf(name).length === 2 && scene.clocks.faults.length === 0;
    if (attempt?.report.reason === "AmbiguousSource" && name === site.owner.name && isFirst)
      fail(`it counts as diverged from its successor: ${attempt.report.message}`);
  }

  /** Consent comes at any moment: before the close, beside the takeover, or long after it. */
  async #reopen(round: Round): Promise<void> {
    const { world } = this.#stage.scene;
    const { cluster } = round.source;
    const reopen = () => this.#repeat(round, "reopen", ["--force"]);
    if (this.#random.chance(80)) await world.until(() => cluster.isClosed, 60_000, 20);
    await world.sleep(this.#random.below(this.#random.pick([50, 1000, 20_000])));
    const report = await Promise.race([reopen(), world.sleep(patienceMs)]);
    if (report?.outcome !== "Succeeded")
      return world.fail("a handover ends", `reopen reports ${JSON.stringify(report)}`);
    world.count(`handover: reopened, ${report.handover?.outcome}`);
    const wasVoided = !report.warning?.includes("can still begin");
    // The standbys and the command that hands over are still running.
    await world.sleep(40_000);
    if (cluster.isClosed && wasVoided) world.fail("a handover ends", "the source has closed again");
    else if (cluster.isClosed) await reopen();
  }
}
