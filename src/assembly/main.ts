// `quoin server`, also named `etcd`: runs one member. It parses the flags, connects the modules and
// handles signals.

import { createHash, randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { Metrics, Pprof, type Spans } from "../api/index.ts";
import { type MemberUrl, minClusterVersion, serverVersion } from "../core/membership/index.ts";
import { type ClusterId, hexId, type MemberId } from "../core/types.ts";
import {
  createClock,
  createDisk,
  createLogger,
  createRandom,
  HeldFolders,
  logInBackground,
  openFaults,
  openLogOutputs,
  type ProgramLogger,
  settleLogs,
  TurnMeter,
} from "../io/index.ts";
import { errorOf, isDiskFull, messageOf } from "../lib/caught.ts";
import { readText } from "../lib/text/text.ts";
import { quoinVersion } from "../lib/version.ts";
import {
  askPeer,
  fetchMembers,
  lookAt,
  PeerAgents,
  PeerListener,
  Transport,
} from "../peer/index.ts";
import type { Clock, Random } from "../ports/index.ts";
import { isBeta, parseServerConfig, type ServerConfig } from "../server/config/index.ts";
import {
  BootError,
  boot,
  Compactor,
  convertEtcdFolder,
  createTokens,
  DiscoveryError,
  exitCodeOf,
  exitCodes,
  forgetFormer,
  Measures,
  Member,
  type MemberPorts,
  memberRoutes,
  readDiskBudget,
  refuseUnfinishedRestore,
} from "../server/index.ts";
import { loadRocksEngine, memtableBytesFor, receiveRocksEngine } from "../storage/backend/index.ts";
import { crc32c } from "../storage/wal/index.ts";
import { PlainClients } from "../tls/index.ts";
import { allocateBeyondEnd } from "./disk/allocate.ts";
import { refuseCopiedSnapshot } from "./disk/copied-snapshot.ts";
import { openDataFolder, startFailureText } from "./disk/data-folder.ts";
import { Engines } from "./disk/engines.ts";
import { MemberFolders } from "./disk/member-folders.ts";
import { ReserveFile } from "./disk/space-reserve.ts";
import { containerLimit, memberOptions } from "./member-options.ts";
import { reuseLargeBlocks } from "./memory/large-blocks.ts";
import { returnMemoryWhenQuiet } from "./memory/memory-return.ts";
import { setCollectorFlags, setCompilerFlags } from "./memory/v8-flags.ts";
import { limitYoungGeneration } from "./memory/young-generation.ts";
import { buildClientPort, type ClientPort } from "./network/client-port.ts";
import { createDiscovery } from "./network/discovery.ts";
import { localAddress } from "./network/local-address.ts";
import { type MemberTls, openTls } from "./network/tls.ts";
import { tryMemberTls } from "./network/tls-trial.ts";
import { openTracing } from "./network/tracing.ts";
import { exitAtOnce } from "./process/exit.ts";
import { endBy, handleSignals, type StopSignal } from "./process/signals.ts";
import { defragFields, startFields } from "./process/start-line.ts";
import { type Notifier, openNotifier } from "./process/systemd.ts";
import { threadShortage } from "./process/thread-limit.ts";

const leaderTransferMs = 500;
/** Once the member stops, its last answers and errors get this long to reach their clients. */
const drainMs = 200;
/** An archiver's stream gets the rest of the log after the other calls have ended. */
const archiverCalls = { path: "/quoinpb.Archive/Follow", timeoutMs: 2300 };
/** After a stop signal, a member that is still starting exits within this time. */
const startEndMs = 250;
const trialDelayMsMax = 2000;
/** Idle connections to each peer that are kept for frequent requests. */
const keptPeerSockets = 8;
/** An idle connection closes long before the peer's timeout. */
const keptPeerIdleMs = 4000;

export async function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const parsed = parseServerConfig(argv, env, build(), (path) => readText(readFileSync(path)));
  if (parsed.kind === "exit") {
    process.stdout.write(parsed.stdout);
    process.stderr.write(parsed.stderr);
    if (parsed.log.length > 0) {
      const logger = createLogger();
      for (const { level, msg, fields } of parsed.log) logger[level](msg, fields);
    }
    return parsed.code;
  }
  const { config } = parsed;
  const shortage = threadShortage();
  if (shortage !== undefined) {
    createLogger().fatal("cannot start", { error: shortage });
    return 1;
  }
  nameProcess();
  let write: (line: string) => void;
  try {
    write = openLogOutputs(config.log.outputs, config.log.rotation);
  } catch (error) {
    createLogger().fatal("cannot open the log", { error: messageOf(error) });
    return 1;
  }
  const held = new HeldFolders();
  const logger = createLogger({
    level: config.log.level,
    format: config.log.format,
    write: (line) => write(held.showPaths(line, (path) => JSON.stringify(path).slice(1, -1))),
  });
  for (const { level, msg, fields } of parsed.log) logger[level](msg, fields);
  logger.info("starting an etcd server", startFields(config));
  return await new ServerProcess(config, logger, env, held).run();
}

/**
 * Scripts and monitors look for a process named etcd. process.title is not used, because it also
 * overwrites the arguments in /proc/PID/cmdline.
 */
function nameProcess(): void {
  try {
    writeFileSync("/proc/self/comm", "etcd");
  } catch {
    // Without a writable /proc, the process keeps Node's name.
  }
}

/** The build details that --version prints, in etcd's fields. */
function build() {
  const arch = process.arch === "x64" ? "amd64" : process.arch;
  const runtime = `none (Node.js ${process.version})`;
  return { gitSha: "unknown", runtime, osArch: `${process.platform}/${arch}` };
}

class ServerProcess {
  readonly #config: ServerConfig;
  readonly #logger: ProgramLogger;
  readonly #env: NodeJS.ProcessEnv;
  readonly #clock: Clock = createClock();
  readonly #random: Random = createRandom();
  readonly #plainClients = new PlainClients(this.#clock);
  readonly #metrics: Metrics;
  readonly #held: HeldFolders;
  readonly #folders: MemberFolders;
  readonly #reserve: ReserveFile;
  readonly #engines: Engines;
  readonly #measures = new Measures();
  readonly #peerAgents = new PeerAgents(keptPeerSockets, keptPeerIdleMs);
  #member: Member | undefined;
  #clientPort: ClientPort | undefined;
  #transport: Transport | undefined;
  #peerListener: PeerListener | undefined;
  #compactor: Compactor | undefined;
  #tls: MemberTls = { client: undefined, peer: undefined };
  #pprof: Pprof | undefined;
  #spans: Spans | undefined;
  #notifier: Notifier | undefined;
  #end: (how: number | StopSignal) => void = () => undefined;
  #stopSignal: StopSignal | undefined;
  /** Aborted by a stop signal, to end the wait for discovery or for the cluster to list this member. */
  readonly #waiting = new AbortController();

  constructor(
    config: ServerConfig,
    logger: ProgramLogger,
    env: NodeJS.ProcessEnv,
    held: HeldFolders,
  ) {
    this.#config = config;
    this.#logger = logger;
    this.#env = env;
    this.#held = held;
    this.#folders = new MemberFolders({
      dataDir: config.dataDir,
      walDir: config.walDir,
      held,
      logger,
      onFatal: (error) => this.#fatal(error),
    });
    this.#reserve = new ReserveFile(logger);
    this.#engines = new Engines({
      held,
      logger,
      reserve: this.#reserve,
      hasBooted: () => this.#member !== undefined,
      canWaitForSpace: () => this.#member?.canDoWithoutEngine === true,
      onFatal: (error) => this.#fatal(error),
      onPut: reuseLargeBlocks(env, config.memoryBytes ?? containerLimit(), logger),
    });
    this.#metrics = new Metrics({
      member: () => this.#member,
      measures: this.#measures,
      rpc: () => this.#clientPort?.rpc,
      refresh: () => this.#clientPort?.rpc.refresh(),
      threads: () => this.#clientPort?.rpc.figures() ?? [],
      plainConnections: () => this.#plainClients.connections,
      reserve: this.#reserve,
      quoinVersion,
      extensive: config.metrics === "extensive",
      gates: [...config.featureGates].map(([name, on]) => ({ name, on, beta: isBeta(name) })),
    });
  }

  /** Runs the member and returns the exit code. After a stop signal, it ends the process instead. */
  async run(): Promise<number> {
    const ended = new Promise<number | StopSignal>((resolve) => {
      this.#end = resolve;
    });
    handleSignals(
      (signal) => this.#signalled(signal),
      () => {
        this.#logger.error("received signal; exiting at once", { signal: "quit" });
        process.once("exit", exitAtOnce);
      },
    );
    process.on("uncaughtException", (error) => this.#fatal(error));
    process.on("unhandledRejection", (error) => this.#fatal(errorOf(error)));
    try {
      await this.#start();
    } catch (error) {
      if (!(error instanceof BootError)) this.#engines.beforeExit(error);
      const isCutShort = isWait(error) || error === this.#waiting.signal.reason;
      if (this.#stopSignal !== undefined && isCutShort) return endBy(this.#stopSignal);
      this.#logger.fatal("cannot start", fatalFields(startFailureText(error, this.#config)));
      if (error instanceof DiscoveryError) this.#logDiscoveryFailed(error);
      await this.#close();
      return exitCodeOf(error);
    }
    const how = await ended;
    await this.#close();
    return typeof how === "number" ? how : endBy(how);
  }

  /** etcd logs these lines for every discovery failure (etcdmain/etcd.go). */
  #logDiscoveryFailed({ message }: Error): void {
    const { registry } = this.#config;
    this.#logger.warn("failed to bootstrap; discovery token was already used", {
      "discovery-token": registry?.token,
      "discovery-endpoints": registry?.endpoints,
      error: message,
    });
    const advice = "do not reuse discovery token; generate a new one to bootstrap a cluster";
    this.#logger.warn(advice);
  }

  async #start(): Promise<void> {
    this.#notifier = openNotifier({
      env: this.#env,
      clock: this.#clock,
      logger: this.#logger,
    });
    const disk = this.#held.over(createDisk(this.#reserve, allocateBeyondEnd));
    await openDataFolder(disk, this.#config);
    this.#folders.hold();
    this.#tls = await openTls(this.#config, this.#logger);
    const tryFiles = this.#scheduleTrial();
    const dial = { tls: this.#tls.peer, localAddress: localAddress(this.#config, this.#logger) };
    const faults = await openFaults({
      env: this.#env,
      random: this.#random,
      logger: this.#logger,
    });
    const diskBudget = await readDiskBudget(disk, this.#config.walDir ?? this.#config.dataDir);
    const memtableBytes = await memtableBytesFor(`${this.#config.dataDir}/member`);
    const options = { ...memberOptions(this.#config), diskBudget, memtableBytes };
    const tokens = createTokens({
      authToken: this.#config.authToken,
      ttlMs: this.#config.authTokenTtlMs,
      below: (n) => this.#random.below(n),
      unixSeconds: () => Date.now() / 1000,
    });
    const ports: MemberPorts = {
      tokens,
      clock: this.#clock,
      random: this.#random,
      disk,
      logger: this.#logger,
      faults,
      openEngine: (dir) => this.#engines.open(dir),
      loadEngine: loadRocksEngine(disk),
      receiveEngine: receiveRocksEngine(disk),
      cloneEngine: (from, to) => this.#engines.clone(from, to),
      holdFolders: () => {
        this.#folders.hold();
        this.#folders.lockLog();
      },
      newLabelKey: randomBytes(16).toString("hex"),
      sha1: (bytes) => createHash("sha1").update(bytes).digest(),
      crc32c,
      createTransport: (ids, handler) =>
        this.#createTransport(ids, booted.state, handler, faults, dial),
      askPeer: (url, { keepAlive, ...question }) =>
        askPeer(url, { ...question, ...dial, agents: keepAlive ? this.#peerAgents : undefined }),
      fetchMembers: (urls, timeoutMs) =>
        fetchMembers(urls, {
          ...dial,
          timeoutMs,
          signal: this.#waiting.signal,
          onFailure: (address, error) =>
            this.#logger.info("a peer has not sent its member list", { address, error }),
        }),
      stopping: this.#waiting.signal,
      lookAt: (url) => lookAt(url, dial.tls, undefined, dial.localAddress),
      discovery: createDiscovery({
        config: this.#config,
        clock: this.#clock,
        logger: this.#logger,
        signal: this.#waiting.signal,
        expectName: (name) => dial.tls?.expectName(name),
      }),
      measures: this.#measures,
      walSegmentBytes: diskBudget?.segmentBytes,
      walObserver: { synced: this.#metrics.feed.walSynced },
      onFatal: (error) => this.#fatal(error),
      onRemoved: () => {
        this.#logger.warn("the member has been permanently removed from the cluster");
        // A member that was removed while it served exits with 0. One that was removed before this
        // start has outdated data.
        this.#end(this.#member?.isPublished ? 0 : exitCodes.removed);
      },
    };
    setCollectorFlags(containerLimit());
    limitYoungGeneration();
    returnMemoryWhenQuiet(this.#logger);
    await refuseUnfinishedRestore(options, ports);
    await refuseCopiedSnapshot(disk, options.dataDir);
    const { convertDataDir } = this.#config;
    await convertEtcdFolder(
      { ...options, convertDataDir },
      { ...ports, locks: this.#folders.locks, tryCertificates: () => tryMemberTls(this.#tls) },
    );
    const booted = await boot(options, ports);
    this.#folders.watch();
    const member = new Member(options, ports, booted);
    const threshold = this.#config.bootstrapDefragThresholdBytes;
    if (threshold > 0) {
      const fields = defragFields(member.sizes.logicalBytes, threshold);
      this.#logger.info("Skipping defragmentation", fields);
    }
    await member.checkData();
    setCompilerFlags();
    this.#member = member;
    await this.#listenPeers(member);
    await this.#listenClients(member);
    member.whenReady(() => {
      this.#logger.info("ready to serve client requests");
      this.#clientPort?.listeners.logAddresses();
      this.#notifier?.ready();
      void forgetFormer(options.dataDir, ports);
      tryFiles();
      // One after the other, because each checks what is free.
      void member.allocateLog().then(() => this.#reserve.keepIn(this.#held.route(booted.snapDir)));
    });
    this.#logger.info("starting etcd server", {
      "local-member-id": hexId(member.id),
      "local-server-version": serverVersion,
      "cluster-version": member.clusterVersion ?? "to_be_decided",
    });
    this.#measures.turns = new TurnMeter(this.#logger);
    logInBackground();
    member.start();
    this.#compactor = new Compactor(member, this.#clock, this.#logger, this.#config.autoCompaction);
    this.#compactor.start();
  }

  /**
   * Returns a function that begins the trial of the certificates. The trial waits for it, so that it
   * does not delay the start, but not for long: bad files may be why the member never gets ready.
   */
  #scheduleTrial(): () => void {
    const { promise: due, resolve: begin } = Promise.withResolvers<void>();
    setTimeout(begin, trialDelayMsMax).unref();
    void due.then(async () => {
      await this.#tls.client?.logTrial();
      await this.#tls.peer?.logTrial();
    });
    return begin;
  }

  #createTransport(
    ids: { readonly memberId: MemberId; readonly clusterId: ClusterId },
    state: Member["state"],
    handler: ConstructorParameters<typeof Transport>[0]["handler"],
    faults: MemberPorts["faults"],
    dial: Pick<ConstructorParameters<typeof Transport>[0], "tls" | "localAddress">,
  ): Transport {
    const { feed } = this.#metrics;
    this.#transport = new Transport({
      identity: {
        localId: ids.memberId,
        clusterId: ids.clusterId,
        peerURLs: texts(this.#config.initialAdvertisePeerUrls),
        serverVersion,
        minClusterVersion,
        beginning: () => state.backend.meta,
        hasQuotas: () => state.hasQuotas,
      },
      handler,
      clock: this.#clock,
      logger: this.#logger,
      faults,
      ...dial,
      times: {
        dialTimeoutMs: 1000 + this.#config.electionMs,
        readTimeoutMs: this.#config.raftReadTimeoutMs,
        writeTimeoutMs: this.#config.raftWriteTimeoutMs,
      },
      metrics: {
        sent: feed.peerSent,
        received: feed.peerReceived,
        roundTrip: feed.peerRoundTrip,
        sendFailed: feed.peerSendFailed,
        receiveFailed: feed.peerReceiveFailed,
        activity: feed.peerActive,
        snapshotSent: feed.snapshotSent,
        snapshotReceived: feed.snapshotReceived,
      },
    });
    return this.#transport;
  }

  async #listenPeers(member: Member): Promise<void> {
    if (this.#transport === undefined) throw new Error("no transport was made");
    this.#peerListener = new PeerListener({
      clusterId: member.clusterId,
      transport: this.#transport,
      routes: memberRoutes(member),
      tls: this.#tls.peer,
      skipClientSanVerify: this.#config.peerTls?.skipClientSanVerify ?? false,
      reusePort: this.#config.socketReusePort,
      clock: this.#clock,
      logger: this.#logger,
    });
    await this.#peerListener.listen(texts(this.#config.listenPeerUrls));
  }

  async #listenClients(member: Member): Promise<void> {
    if (this.#config.enablePprof) {
      this.#pprof = await Pprof.open(this.#clock);
      this.#logger.info("pprof is enabled", { path: "/debug/pprof" });
    }
    this.#spans = await openTracing(this.#config, this.#clock, this.#logger);
    this.#clientPort = buildClientPort({
      config: this.#config,
      env: this.#env,
      member,
      tls: this.#tls.client,
      metrics: this.#metrics,
      pprof: this.#pprof,
      spans: this.#spans,
      plainClients: this.#plainClients,
      clock: this.#clock,
      random: this.#random,
      logger: this.#logger,
    });
    const { listeners, rpc } = this.#clientPort;
    await listeners.listen(rpc);
  }

  #signalled(signal: StopSignal): void {
    const name = signal === "SIGINT" ? "interrupt" : "terminated";
    this.#logger.info("received signal; shutting down", { signal: name });
    this.#stopSignal = signal;
    this.#notifier?.stopping();
    if (this.#member === undefined) {
      this.#waiting.abort(new Error(`received signal ${name}`));
      // Other steps of a start may take long. Interrupting them is as safe as a crash.
      this.#clock.after(startEndMs, () => endBy(signal));
      return;
    }
    this.#member.leadership
      .transfer(leaderTransferMs)
      .finally(() => this.#end(signal))
      .catch((error: Error) => this.#fatal(error));
  }

  /** Exits at once, because a member in an unknown state could give wrong answers. */
  #fatal(error: Error): void {
    this.#engines.beforeExit(error);
    this.#logger.fatal("fatal", { ...fatalFields(error.message), stack: error.stack });
    process.exit(exitCodeOf(error));
  }

  async #close(): Promise<void> {
    this.#notifier?.stopping();
    const { name, dataDir } = this.#config;
    this.#logger.info("closing etcd server", { name, "data-dir": dataDir });
    await this.#closeAll();
    this.#logger.info("closed etcd server", { name, "data-dir": dataDir });
    await settleLogs();
  }

  async #closeAll(): Promise<void> {
    this.#compactor?.stop();
    this.#pprof?.close();
    // Without a signal, the member was removed or has failed to start.
    const canFinish = (): boolean =>
      this.#stopSignal !== undefined && this.#member?.canFinishRequests === true;
    const isFinished = await this.#clientPort?.dismiss(canFinish);
    if (isFinished === false) this.#logger.warn("stopping with unfinished requests");
    // Calls that still wait, for example for a leader, get an error before their connection closes.
    await Promise.all([this.#clientPort?.rpc.drain(drainMs, archiverCalls), this.#member?.stop()]);
    await this.#clientPort?.rpc.close();
    this.#peerAgents.destroy();
    await this.#peerListener?.close();
    await this.#transport?.close();
    await this.#clientPort?.listeners.close();
    await this.#spans?.close();
  }
}

/** Whether the error comes from a wait that a stop signal can interrupt during the start. */
const isWait = (error: unknown): boolean =>
  error instanceof DiscoveryError || (error instanceof BootError && error.code === "join");

const fullDiskAdvice =
  "free space for the data directory or enlarge its volume, and start the member again; no acknowledged write is lost";

const fatalFields = (error: string): { error: string; advice?: string } =>
  isDiskFull(error) ? { error, advice: fullDiskAdvice } : { error };

const texts = (urls: readonly MemberUrl[]): string[] => urls.map((u) => u.text);
