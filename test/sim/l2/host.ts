/** A simulated machine that runs a real member. Its files survive restarts of the member. */
import { createHash } from "node:crypto";
import { writeOldData } from "../../../rigs/members/old-age.ts";
import type { ClusterId } from "../../../src/core/types.ts";
import type { FaultPoint, Faults, Logger } from "../../../src/ports/index.ts";
import { JsonWebTokens } from "../../../src/server/auth/jwt.ts";
import type { Booted, Member, MemberPorts } from "../../../src/server/index.ts";
import { crc32c, type Wal } from "../../../src/storage/wal/index.ts";
import { SimClock } from "../ports/clock.ts";
import { calmDisk, SimDisk } from "../ports/disk.ts";
import type { SimRandom } from "../random.ts";
import { Actor, Violation } from "../world.ts";
import { isBug } from "./bugs.ts";
import type { World2 } from "./cluster.ts";
import type { ApplyOutcome } from "./compare.ts";
import { receiveInto } from "./copies.ts";
import { Engines, loadInto } from "./engines.ts";
import { copiesSnapshots, dataDir, type InitialCluster, optionsOf, snapDir } from "./options.ts";
import { Wire, type WireResponse } from "./transport.ts";

/**
 * No crash is injected at these failpoints. Each is next to another one, and counting them would
 * change the histories of existing seeds.
 */
const uncounted: ReadonlySet<FaultPoint> = new Set<FaultPoint>([
  "beforeStartDBTxn",
  "afterStartDBTxn",
  "raftBeforeAdvance",
  "compactAfterAcquiredBatchTxLock",
  "commitBeforePreCommitHook",
  "commitAfterPreCommitHook",
  "beforeWritebackBuf",
  "afterWritebackBuf",
  "compactBeforeCommitScheduledCompact",
  "compactAfterCommitScheduledCompact",
  "raftBeforeWALSaveSnaphot",
  "snapDBRenameBeforeDirSync",
  "snapDBDirSyncError",
  "beforePublishing",
  "beforeCheckpointInLeaseRenew",
  "beforeServeHTTPLeaseRenew",
]);

export class Host {
  readonly slot: number;
  readonly name: string;
  readonly #cluster: World2;
  readonly #random: SimRandom;
  #disk: SimDisk;
  readonly engines: Engines;
  #initial: InitialCluster;
  readonly #ratePpm: number;
  /** The current process, or a dead actor if none is running. */
  actor: Actor;
  member: Member | undefined;
  wire: Wire | undefined;
  /** The log of the last process that booted. */
  log: WatchedLog | undefined;
  starts = 0;
  upSinceUs: number | undefined;
  removed = false;
  stopping = false;
  /** If set, it takes the errors that end a process. Otherwise they fail the run. */
  onRefusal: ((error: Error) => void) | undefined;
  /** How wrong the machine's wall clock is. */
  #wallSkewMs = 0;
  #clock: SimClock | undefined;
  /** The number of disk faults before this process started. */
  #faultsBefore = 0;

  constructor(w: World2, slot: number, initial: InitialCluster) {
    this.#cluster = w;
    this.slot = slot;
    this.name = `m${slot}`;
    this.#initial = initial;
    this.#random = w.world.random.fork(`host/${slot}`);
    this.#ratePpm = w.swarm.faults.has("drift") ? this.#random.between(920_000, 1_080_000) : 1e6;
    this.actor = new Actor(this.name);
    const disk = { ...calmDisk(), syncUs: w.swarm.syncUs };
    this.#disk = new SimDisk(w.world, this.actor, disk);
    this.engines = new Engines(w, () => this.#disk);
    this.#cluster.world.end(this.actor);
  }

  get disk(): SimDisk {
    return this.#disk;
  }

  get up(): boolean {
    return this.member !== undefined;
  }

  get running(): boolean {
    return !this.actor.dead;
  }

  get wallMs(): number | undefined {
    return this.#clock?.wallMs();
  }

  get nowMs(): number | undefined {
    return this.#clock?.nowMs();
  }

  start(): void {
    const { world } = this.#cluster;
    this.starts++;
    this.actor = new Actor(this.name);
    this.actor.generation = this.starts;
    this.actor.ratePpm = this.#ratePpm;
    this.stopping = false;
    this.#faultsBefore = this.#disk.faults.happened;
    this.#disk = this.#disk.mount(this.actor);
    this.upSinceUs = world.nowUs;
    world.note(`start #${this.starts}`, this.actor);
    const { actor } = this;
    this.#run(actor).catch((error: unknown) => {
      if (!actor.dead) this.#bootFailed(error as Error & { code?: string });
    });
  }

  /** Kills the process. With `power`, unsynced data may be lost too. */
  crash(why = "crash", power = true): void {
    if (!this.running) return;
    const { world, network } = this.#cluster;
    world.note(why, this.actor);
    world.end(this.actor);
    network.detach(this.slot);
    network.detach(this.slot + 100);
    this.member = undefined;
    this.wire = undefined;
    this.upSinceUs = undefined;
    if (power) {
      this.#disk.crash();
      this.engines.crash(this.#random);
    }
    this.#cluster.died(this);
  }

  /** Stops gracefully, as on SIGTERM. */
  stop(): void {
    const { actor, member } = this;
    if (member === undefined || this.stopping) return;
    this.stopping = true;
    this.#cluster.world.note("stop", actor);
    const end = async () => {
      await member.leadership.transfer(500);
      await member.stop();
    };
    end().then(
      () => {
        if (!actor.dead) this.crash("stopped", false);
      },
      (error: Error) => {
        if (!this.#endsByDisk(error))
          this.#cluster.fail(`${this.name} does not stop: ${error.stack}`);
      },
    );
  }

  /** Sets the wall clock wrong by this much. The error survives restarts. */
  skewClock(ms: number): void {
    this.#wallSkewMs = ms;
    if (this.#clock !== undefined) this.#clock.wallSkewMs = ms;
  }

  describe(): string {
    const m = this.member;
    if (m === undefined) return `${this.name}: ${this.running ? "booting" : "down"}`;
    const role = m.isLeader ? "leader" : m.isLearner ? "learner" : "follower";
    const paused = this.actor.paused ? " paused" : "";
    return `${this.name}: ${role}${paused} term ${m.term} commit ${m.commitIndex} applied ${m.appliedIndex} revision ${m.kv.revision} compact ${m.kv.compactRevision} starts ${this.starts} ${JSON.stringify(m.counts)} ${m.state.restoring ? "restoring" : ""} members ${m.members().map((x) => x.peerURLs[0]?.slice(7, 9))}`;
  }

  async #run(actor: Actor): Promise<void> {
    const { world, module, witness } = this.#cluster;
    const committedBefore = witness.lastIndex;
    await this.#disk.mkdir(dataDir);
    await this.#disk.syncDir("/");
    const clock = new SimClock(world, actor, this.#cluster.swarm.faults.has("turns") ? 1000 : 0);
    clock.wallSkewMs = this.#wallSkewMs;
    const { age } = this.#cluster.swarm;
    clock.firstMs = age?.clockMs ?? 0;
    this.#clock = clock;
    const options = optionsOf(this.#cluster.swarm, this.slot, this.#initial);
    const wire = this.#wire(actor, clock);
    this.wire = wire;
    const ports = this.#ports(actor, clock, wire);
    if (age && this.#initial.state === "new" && !(await this.#disk.exists(snapDir)))
      await writeOldData(options, age, ports);
    const booted = await module.boot(options, ports);
    const { state } = booted;
    if (booted.boot.applied > state.backend.meta.appliedIndex)
      this.#cluster.happened("start with a replay");
    const member = new module.Member(options, ports, booted);
    const durable = watchLog(booted);
    const apply = state.apply.bind(state);
    state.apply = (request, waited, index) => {
      const applied = <T>(outcome: T): T => {
        if (actor.dead || (outcome as ApplyOutcome).kind === "missing") return outcome;
        const at = member.appliedIndex + 1;
        if (at > durable.index && options.stepAside) this.#cluster.happened("applied ahead");
        else if (at > durable.index) {
          const end = `its log ends durably at ${durable.index}`;
          throw new Violation(`${this.name} applies entry ${at}, ${end}`);
        }
        witness.applied(this.name, at, request, outcome as ApplyOutcome, waited);
        if (request.clusterMemberAttrSet)
          witness.published(at, request.clusterMemberAttrSet.identity?.id, state);
        for (const { remainingTtl } of request.leaseCheckpoint?.checkpoints ?? [])
          this.#cluster.happened(
            remainingTtl > 0 ? "lease checkpoint" : "renewal clears a checkpoint",
          );
        return outcome;
      };
      const outcome = apply(request, waited, index);
      if (!("next" in outcome)) return applied(outcome);
      return (function* () {
        return applied(yield* outcome);
      })();
    };
    const commit = state.commit.bind(state);
    state.commit = (at, term) => {
      commit(at, term);
      if (actor.dead) return;
      witness.reached(this.name, at, state.kv.revision);
      witness.counted(this.name, at, state.kv);
      witness.named(this.name, state.backend.meta);
      if (state.backend.backpressure) this.#cluster.happened("applying waits for the engine");
    };
    const fetch = state.fetch.bind(state);
    state.fetch = (rows) => {
      this.#cluster.happened("values are fetched");
      return fetch(rows);
    };
    const replace = state.replace.bind(state);
    state.replace = (backend, history, clusterId, replaced) =>
      replace(backend, history, clusterId, () => {
        if (!actor.dead) witness.restored(this.name, state);
        replaced();
      });
    witness.restored(this.name, state);
    member.whenReady(() => {
      if (actor.dead || member.appliedIndex >= committedBefore) return;
      const before = `${committedBefore} was committed before its start`;
      this.#cluster.fail(`${this.name} is ready at entry ${member.appliedIndex}, but ${before}`);
    });
    member.whenReady(() => void member.allocateLog());
    this.member = member;
    this.log = durable;
    for (const f of this.#cluster.onBoot) f(this, member);
    member.start();
    world.note("booted", actor);
  }

  #bootFailed(error: Error & { code?: string }): void {
    const { world } = this.#cluster;
    if (error.name === "BootError" && error.code === "removed") {
      this.removed = true;
      this.crash("was removed", false);
    } else if (error.name === "BootError" && error.code === "join") {
      // Nothing is on disk yet, so retry with the current membership, or with the old one if no
      // member is serving. A host that was removed meanwhile is stopped at the end of the run.
      const again = this.#cluster.initialClusterFor(this.slot);
      world.note(`cannot join: ${error.message}`, this.actor);
      this.crash("join again", false);
      if (again !== undefined) this.#initial = { state: "existing", cluster: again };
      world.after(300_000, undefined, "restart", () => {
        if (!this.running && !this.removed) this.start();
      });
    } else if (this.onRefusal !== undefined) this.onRefusal(error);
    else if (!this.#endsByDisk(error)) {
      this.#cluster.fail(`${this.name} does not boot: ${error.stack}`);
    }
  }

  /**
   * After a disk fault, restarts the whole machine. A process restart alone would read data from
   * the page cache that is not on disk, which no member can detect.
   */
  #endsByDisk(error: Error): boolean {
    if (this.#disk.faults.happened === this.#faultsBefore || isBug(error)) return false;
    this.crash(`ends: ${error.message}`);
    this.#cluster.restartLater(this);
    return true;
  }

  #ports(actor: Actor, clock: SimClock, wire: Wire): MemberPorts {
    const { world, swarm } = this.#cluster;
    const locked = new Set<string>();
    const logger = this.#logger(actor);
    const real = this.#cluster.connections?.transportOf(this, { clock, logger });
    return {
      clock,
      random: world.random.fork(`member/${this.slot}/${this.starts}`),
      disk: this.#disk,
      logger,
      faults: this.#faults(actor),
      openEngine: (dir) => this.engines.open(dir, actor, locked),
      loadEngine: async (dir, prefix, chunks) =>
        loadInto(await this.engines.open(dir, actor, locked), prefix, chunks),
      receiveEngine: copiesSnapshots(swarm)
        ? async (dir, stream) => receiveInto(await this.engines.open(dir, actor, locked), stream)
        : undefined,
      cloneEngine: (from, to) => this.engines.clone(from, to),
      sha1: (bytes) => createHash("sha1").update(bytes).digest(),
      crc32c,
      createTransport: real ?? ((ids, handler) => wire.bind(ids.memberId, handler)),
      askPeer: wire.ask,
      fetchMembers: (urls) => wire.fetchMembers(urls),
      lookAt: () => Promise.reject(new Error("force-new is not simulated")),
      walSegmentBytes: swarm.walSegmentBytes,
      ...(swarm.hasJwt ? { tokens: jsonWebTokens(() => world.nowUs / 1e6) } : {}),
      onFatal: (error) => {
        if (actor.dead || this.#endsByDisk(error)) return;
        if (this.onRefusal !== undefined) this.onRefusal(error);
        else this.#cluster.fail(`${this.name} had a fatal error: ${error.stack}`);
      },
      onRemoved: () => {
        if (actor.dead) return;
        world.note("was removed", actor);
        this.removed = true;
        // Like the real server, it first drains its clients.
        world.after(400_000, actor, "stop after removal", () => this.crash("leaves", false));
      },
    };
  }

  #wire(actor: Actor, clock: SimClock): Wire {
    const { world, network, hosts } = this.#cluster;
    return new Wire({
      world,
      network,
      actor,
      slot: this.slot,
      random: world.random.fork(`wire/${this.slot}/${this.starts}`),
      calm: () => this.#cluster.calm,
      isSlow: this.#cluster.swarm.faults.has("slow"),
      flipsBits: this.#cluster.swarm.faults.has("copies"),
      onStall: () => this.#cluster.happened("snapshot transfer stalls"),
      onStored: (form) => this.#cluster.happened(`snapshot as ${form}`),
      onFlip: () => this.#cluster.happened("copy is damaged on its way"),
      onError: (error: Error) => {
        if (actor.dead || !isBug(error)) return;
        if (this.onRefusal !== undefined) this.onRefusal(error);
        else this.#cluster.fail(`${this.name} fails to serve a peer: ${error.stack}`);
      },
      upSince: (slot) => hosts.get(slot)?.upSinceUs,
      nowMs: () => clock.nowMs(),
      route: (path, body) => this.#route(path, body),
    });
  }

  #route(path: string, body: Uint8Array): Promise<WireResponse> | undefined {
    const { member } = this;
    if (member === undefined) return undefined;
    const routes = this.#cluster.module.memberRoutes(member);
    const promote = /^\/members\/promote\/(\d+)$/.exec(path);
    const found = async () => {
      if (path === "/members") return routes.members();
      if (path === "/quoin/v2/writes") return await routes.v2Writes({ body });
      const { faults } = this.#cluster.swarm;
      const hasVersion = !faults.has("bare") || faults.has("v2");
      if (path === "/version" && hasVersion) return routes.version();
      if (path === "/leases") return await routes.leases({ body });
      if (path === "/quoin/leases") return routes.leaseBatch({ body });
      if (path === "/leases/internal") return await routes.leasesInternal({ body });
      if (promote !== null) return await routes.promote(BigInt(promote[1] as string) as never);
      return { status: 404, body: "" };
    };
    return found().then((a) => ({
      status: a.status,
      body: typeof a.body === "string" ? Buffer.from(a.body) : a.body,
      clusterId: member.clusterId as ClusterId,
    }));
  }

  /** May crash the process at a random failpoint. */
  #faults(actor: Actor): Faults {
    const random = this.#random;
    let left =
      this.#cluster.swarm.faults.has("crashAtFault") && random.chance(60)
        ? random.between(1, 400)
        : 0;
    return {
      hit: (name) => {
        if (uncounted.has(name)) return undefined;
        if (left > 0 && !actor.dead && !this.#cluster.calm && --left === 0) {
          this.crash(`crash at ${name}`);
          this.#cluster.restartLater(this);
        }
        return undefined;
      },
    };
  }

  #logger(actor: Actor): Logger {
    const note = (msg: string, fields?: object): void => {
      if (actor.dead) return;
      this.#cluster.witness.count(msg);
      if (msg.endsWith("from its checkpoint")) this.#cluster.happened("start from a checkpoint");
      if (msg.endsWith("the sender's checkpoint")) this.#cluster.happened("copy with a checkpoint");
      if (msg.startsWith("building the key index"))
        this.#cluster.happened("copy with a checkpoint of no use");
      if (msg.startsWith("rebuilding the key index"))
        this.#cluster.happened("checkpoint of no use");
      this.#cluster.world.note(() => `log: ${msg} ${text(fields)}`, actor);
    };
    const logger: Logger = {
      debug: () => undefined,
      info: note,
      warn: note,
      error: note,
      child: () => logger,
    };
    return logger;
  }
}

const jsonWebTokens = (unixSeconds: () => number): JsonWebTokens =>
  new JsonWebTokens({
    method: "HS256",
    key: { secret: Buffer.from("sim") },
    ttlMs: 300_000,
    unixSeconds,
  });

export interface WatchedLog {
  readonly wal: Wal;
  /** The last durable entry. */
  index: number;
  /** The index of the last durable marker. */
  marker: number;
}

/** Follows how far a member's log is durable. */
function watchLog({ wal, boot }: Booted): WatchedLog {
  const marker = boot.base.index;
  const durable: WatchedLog = { wal, marker, index: boot.entries.at(-1)?.index ?? marker };
  const save = wal.save.bind(wal);
  wal.save = async (hardState, entries, alone) => {
    const first = entries[0]?.index;
    const last = entries.at(-1)?.index;
    // A blocking write takes no virtual time, so it would hide the faults of the other kind.
    const mayBlock = (last ?? 0) % 128 >= 64;
    const saved = save(hardState, entries, alone && mayBlock);
    if (first !== undefined) durable.index = Math.min(durable.index, first - 1);
    if (!wal.isSettled) await saved;
    if (last !== undefined) durable.index = last;
  };
  const saveSnapshot = wal.saveSnapshot.bind(wal);
  wal.saveSnapshot = async (snapshot, received) => {
    await saveSnapshot(snapshot, received);
    durable.index = Math.max(durable.index, snapshot.index);
    durable.marker = snapshot.index;
  };
  return durable;
}

const text = (fields: object | undefined): string =>
  fields === undefined
    ? ""
    : JSON.stringify(fields, (_, v) => (typeof v === "bigint" ? v.toString(16) : v));
