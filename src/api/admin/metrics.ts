/**
 * The /metrics page. It uses etcd's names, so etcd-mixin's alerts and dashboards work unchanged.
 * Components count in plain numbers, which are read at each scrape.
 */
import { Counter, Gauge, Registry } from "prom-client";
import { serverVersion } from "../../core/membership/index.ts";
import { hexId } from "../../core/types.ts";
import { Distribution, exponential } from "../../lib/distribution.ts";
import { workKinds } from "../../ports/index.ts";
import { requestText } from "../../proto/index.ts";
import type { RpcServer } from "../../rpc/index.ts";
import { type Measures, type Member, sickCauses } from "../../server/index.ts";
import { addClientMetrics } from "./client-metrics.ts";
import { distributions, labelled, memberCounters, memberGauges, peers } from "./member-metrics.ts";
import { emptyCounters, emptyGauges, emptyHistograms } from "./metric-names.ts";
import { addNodeMetrics } from "./node-metrics.ts";
import { addHistogram, addReadings, type Labels } from "./page-metrics.ts";
import { addPeerMetrics, type PeerFeed } from "./peer-metrics.ts";
import { addProcessMetrics } from "./process-metrics.ts";
import { addQuotaMetrics } from "./quota-metrics.ts";
import {
  addHandlingTimes,
  addRpcMetrics,
  addThreadMetrics,
  type OnHandled,
  type ThreadFigures,
} from "./rpc-metrics.ts";

interface MetricsSources {
  readonly member: () => Member | undefined;
  /** The member's measurements. They exist before the member does. */
  readonly measures: Measures;
  readonly rpc: () => Pick<RpcServer, "stats"> | undefined;
  /** Awaited before a page is made. It brings the figures of other threads up to date. */
  readonly refresh?: () => Promise<void> | undefined;
  /** The client threads that run. */
  readonly threads?: () => readonly ThreadFigures[];
  /** Open plaintext connections on client ports that serve TLS too. */
  readonly plainConnections?: () => number;
  /** The disk space that the process holds for a full disk, and how much it would like to hold. */
  readonly reserve?: { readonly heldBytes: number; readonly wantedBytes: number };
  readonly quoinVersion: string;
  /** --metrics=extensive: also how long calls take. */
  readonly extensive: boolean;
  /** Gates by name: on or off, and whether they are beta. */
  readonly gates: readonly {
    readonly name: string;
    readonly on: boolean;
    readonly beta: boolean;
  }[];
}

/** Callbacks by which the WAL, the peer transport and health checks report events. */
interface MetricsFeed extends PeerFeed {
  readonly walSynced: (seconds: number, bytes: number) => void;
  /** Records the result of /health. */
  readonly healthChecked: (healthy: boolean) => void;
  /** A check of `page` (livez or readyz) was made. */
  readonly probed: (page: string, name: string, isOk: boolean) => void;
}

export class Metrics {
  readonly registry = new Registry();
  readonly feed: MetricsFeed;
  /** The gRPC server's latency callback. Undefined with --metrics=basic. */
  readonly onHandled: OnHandled | undefined;
  readonly #sources: MetricsSources;
  #body: Promise<Buffer> | undefined;
  readonly #scrapes = new Map<string, number>([
    ["200", 0],
    ["500", 0],
    ["503", 0],
  ]);
  readonly #scraped: () => void;
  #scraping = 0;

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    const { registry } = this;
    const { rpc, measures, extensive } = sources;
    this.#scraped = addNodeMetrics(registry);
    addProcessMetrics(registry);
    this.#memberMetrics(measures);
    this.#nothing();
    addRpcMetrics(registry, rpc);
    this.onHandled = extensive ? addHandlingTimes(registry, rpc) : undefined;
    const plain = "Open plaintext connections on client ports that serve TLS too.";
    addReadings(registry, "gauge", "quoin_client_plaintext_connections", plain, () => [
      [{}, sources.plainConnections?.() ?? 0],
    ]);
    this.#reserveMetrics();
    addClientMetrics(registry, sources.member);
    addQuotaMetrics(registry, sources.member);
    addThreadMetrics(registry, () => sources.threads?.() ?? []);
    this.#info();
    this.#loopDelay();
    this.#longestTurn();
    this.#scrapeMetrics();
    this.feed = { ...this.#localFeed(), ...addPeerMetrics(registry, () => this.#localId()) };
  }

  /** The page in Prometheus' text format. Concurrent scrapes share one, because it takes milliseconds. */
  async page(): Promise<{ readonly contentType: string; readonly body: Buffer }> {
    this.#scraping++;
    let code = "500";
    try {
      this.#body ??= this.#render().finally(() => {
        this.#body = undefined;
      });
      const body = await this.#body;
      code = "200";
      return { contentType: this.registry.contentType, body };
    } finally {
      this.#scraping--;
      this.#scrapes.set(code, (this.#scrapes.get(code) ?? 0) + 1);
    }
  }

  async #render(): Promise<Buffer> {
    await this.#sources.refresh?.();
    const text = await this.registry.metrics();
    this.#scraped();
    return Buffer.from(text);
  }

  #reserveMetrics(): void {
    const { reserve } = this.#sources;
    const held = "Disk space that the member holds in case the disk fills.";
    addReadings(this.registry, "gauge", "quoin_disk_reserve_bytes", held, () => [
      [{}, reserve?.heldBytes ?? 0],
    ]);
    const missing = "The part of the disk reserve that is used, or that the member could not take.";
    addReadings(this.registry, "gauge", "quoin_disk_reserve_missing_bytes", missing, () => [
      [{}, reserve === undefined ? 0 : Math.max(0, reserve.wantedBytes - reserve.heldBytes)],
    ]);
  }

  #localId(): string | undefined {
    const member = this.#sources.member();
    return member && hexId(member.id);
  }

  #memberMetrics(measures: Measures): void {
    const { registry } = this;
    const { member, gates } = this.#sources;
    const one = (value: (m: Member) => number) => (): [Labels, number][] => {
      const m = member();
      return m === undefined ? [] : [[{}, value(m)]];
    };
    for (const [name, help, value] of memberGauges) {
      addReadings(registry, "gauge", name, help, one(value));
    }
    for (const [name, help, value] of memberCounters) {
      addReadings(registry, "counter", name, help, one(value));
    }
    for (const [name, help, of] of distributions) {
      addHistogram(registry, name, help, () => [[{}, of(measures)]]);
    }
    for (const [name, help, read] of labelled) {
      addHistogram(registry, name, help, () => read(measures));
    }
    for (const which of ["known", "active"] as const) {
      const name = `etcd_network_${which}_peers`;
      addReadings(registry, "gauge", name, `Peers that are ${which}.`, () => {
        const m = member();
        return m === undefined ? [] : peers(m, which);
      });
    }
    addReadings(registry, "gauge", "quoin_member_sick", "1 for the cause of a sickness.", () =>
      sickCauses.map((cause) => [{ cause }, Number(member()?.health.sickness?.cause === cause)]),
    );
    const refused = "quoin_server_requests_refused_total";
    addReadings(registry, "counter", refused, "Requests refused before the log, by cause.", () =>
      [...measures.refusals.counts].map(([cause, n]) => [{ cause }, n]),
    );
    const failed = "etcd_server_learner_promote_failures";
    addReadings(registry, "counter", failed, "Promotions refused, by reason.", () =>
      [...measures.promotionsFailed].map(([Reason, n]) => [{ Reason }, n]),
    );
    const alarms = "etcd_debugging_server_alarms";
    addReadings(registry, "gauge", alarms, "Alarms by member and type: 1 is raised.", () =>
      [...(member()?.state.alarms.seen() ?? [])].map(([alarm, isRaised]) => [
        { server_id: hexId(alarm.memberId), alarm_type: requestText.alarmName(alarm.alarm) },
        Number(isRaised),
      ]),
    );
    for (const kind of ["reads", "writes"] as const) {
      const name = `etcd_debugging_store_${kind}_total`;
      addReadings(registry, "counter", name, `The v2 API's ${kind}, by action.`, () =>
        Object.entries(member()?.v2.actions[kind] ?? {}).map(([action, n]) => [{ action }, n]),
      );
    }
    const enabled = "etcd_server_feature_enabled";
    addReadings(registry, "gauge", enabled, "Feature gates: 1 is on.", () =>
      gates.map(({ name, on, beta }) => [{ name, stage: beta ? "BETA" : "ALPHA" }, Number(on)]),
    );
  }

  /** Registers the metrics that are always zero. */
  #nothing(): void {
    const registers = [this.registry];
    const help = "Always zero in Quoin.";
    for (const name of emptyGauges) new Gauge({ name, help, registers }).set(0);
    for (const name of emptyCounters) new Counter({ name, help, registers });
    for (const [name, empty] of emptyHistograms) {
      addHistogram(this.registry, name, help, () => [[{}, empty]]);
    }
  }

  /** Metrics for the checks of /livez and /readyz. A series appears after its first check. */
  #probes(): MetricsFeed["probed"] {
    const registers = [this.registry];
    const last = new Gauge({
      name: "etcd_server_healthcheck",
      help: "The last result of each health check.",
      labelNames: ["type", "name"],
      registers,
    });
    const total = new Counter({
      name: "etcd_server_healthchecks_total",
      help: "Health checks, by result.",
      labelNames: ["type", "name", "status"],
      registers,
    });
    return (type, name, isOk) => {
      last.set({ type, name }, Number(isOk));
      total.inc({ type, name, status: isOk ? "success" : "error" });
    };
  }

  #localFeed(): Pick<MetricsFeed, "walSynced" | "healthChecked" | "probed"> {
    const registers = [this.registry];
    const sync = new Distribution(exponential(0.001, 2, 14));
    const fsyncs = "etcd_disk_wal_fsync_duration_seconds";
    addHistogram(this.registry, fsyncs, "Durable writes of the WAL.", () => [[{}, sync]]);
    let bytesWritten = 0;
    const written = "etcd_disk_wal_write_bytes_total";
    // A gauge in etcd, too.
    addReadings(this.registry, "gauge", written, "Bytes written to the WAL.", () => [
      [{}, bytesWritten],
    ]);
    const health = (name: string) =>
      new Counter({ name: `etcd_server_health_${name}`, help: `Checks: ${name}.`, registers });
    const success = health("success");
    const failures = health("failures");
    return {
      walSynced: (seconds, bytes) => {
        sync.observe(seconds);
        bytesWritten += bytes;
      },
      healthChecked: (ok) => (ok ? success : failures).inc(),
      probed: this.#probes(),
    };
  }

  #info(): void {
    const { registry } = this;
    const { member, quoinVersion } = this.#sources;
    const info = (name: string, help: string, read: () => Labels | undefined): void => {
      addReadings(registry, "gauge", name, help, () => {
        const labels = read();
        return labels === undefined ? [] : [[labels, 1]];
      });
    };
    info("etcd_server_version", "The etcd version that this member implements.", () => ({
      server_version: serverVersion,
    }));
    info("etcd_cluster_version", "The cluster version.", () => {
      const version = member()?.clusterVersion;
      const [major, minor] = version?.split(".") ?? [];
      return version === undefined ? undefined : { cluster_version: `${major}.${minor}` };
    });
    info("quoin_version", "Quoin's own version.", () => ({ version: quoinVersion }));
    info("etcd_server_id", "Member id in hexadecimal.", () => {
      const id = this.#localId();
      return id === undefined ? undefined : { server_id: id };
    });
  }

  #scrapeMetrics(): void {
    const name = "promhttp_metric_handler_requests";
    addReadings(this.registry, "counter", `${name}_total`, "Scrapes, by HTTP status.", () =>
      [...this.#scrapes].map(([code, n]) => [{ code }, n]),
    );
    addReadings(this.registry, "gauge", `${name}_in_flight`, "Scrapes under way.", () => [
      [{}, this.#scraping],
    ]);
  }

  #longestTurn(): void {
    const name = "quoin_event_loop_longest_turn_seconds";
    const help = "Longest turn of the last one to two minutes, by the work that took most of it.";
    addReadings(this.registry, "gauge", name, help, () => {
      const { turns } = this.#sources.measures;
      return turns ? workKinds.map((work) => [{ work }, turns.longestMs(work) / 1000]) : [];
    });
  }

  /** A timer waits at most as long as the longest turn. */
  #loopDelay(): void {
    const name = "quoin_event_loop_delay_max_seconds";
    const help = "Longest event loop delay since the last scrape.";
    addReadings(this.registry, "gauge", name, help, () => [
      [{}, (this.#sources.measures.turns?.takeLongestMs() ?? 0) / 1000],
    ]);
  }
}
