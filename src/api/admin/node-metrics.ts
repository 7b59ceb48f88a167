/** prom-client's metrics of Node and V8. */
import { type Histogram, monitorEventLoopDelay } from "node:perf_hooks";
import { collectDefaultMetrics, type Registry } from "prom-client";
import { longestTimerMs } from "../../lib/longest-timer.ts";
import { addReadings } from "./page-metrics.ts";

/** The loop's lag is sampled by a timer. prom-client's 10 ms would double the CPU of an idle member. */
const sampleMs = 100;

/** A sample is the time between two runs of the timer, in nanoseconds. */
const lagOf = (sample: number): number => Math.max(0, sample / 1e9 - sampleMs / 1000);

const statistics: Readonly<Record<string, (samples: Histogram) => number>> = {
  min: ({ min }) => lagOf(min),
  max: ({ max }) => lagOf(max),
  mean: ({ mean }) => lagOf(mean),
  stddev: ({ stddev }) => stddev / 1e9,
  p50: (samples) => lagOf(samples.percentile(50)),
  p90: (samples) => lagOf(samples.percentile(90)),
  p99: (samples) => lagOf(samples.percentile(99)),
};

/** Call the returned function after each scrape. It starts a new period for the lag. */
export function addNodeMetrics(registry: Registry): () => void {
  // prom-client counts its timer's interval as lag, so its own lag metrics are replaced.
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: longestTimerMs });
  const samples = monitorEventLoopDelay({ resolution: sampleMs });
  samples.enable();
  for (const [statistic, read] of Object.entries(statistics)) {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    registry.removeSingleMetric(name);
    const help = `Lag of the event loop since the last scrape: ${statistic}.`;
    addReadings(registry, "gauge", name, help, () => [[{}, samples.count > 0 ? read(samples) : 0]]);
  }
  return () => samples.reset();
}
