// A real Prometheus on this machine.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { urlHost } from "./network/url-host.ts";
import { Hopeless, until } from "./until.ts";

export interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

/** The network namespace of a pod: one of its processes, and its address. */
export interface PodNetwork {
  readonly pid: number;
  readonly address: string;
}

export class Prometheus {
  readonly #url: string;
  readonly stop: () => Promise<void>;

  private constructor(url: string, stop: () => Promise<void>) {
    this.#url = url;
    this.stop = stop;
  }

  /**
   * `jobs` are scrape configurations, and `groups` are groups of rules. With `network`, NetworkPolicies see
   * the scrapes as those of that pod.
   */
  static async start(
    jobs: readonly object[],
    groups: readonly object[],
    network?: PodNetwork,
  ): Promise<Prometheus> {
    const folder = mkdtempSync(join(tmpdir(), "quoin-prometheus-"));
    const global = { scrape_interval: "5s", scrape_timeout: "5s", evaluation_interval: "5s" };
    const config = { global, rule_files: ["rules.json"], scrape_configs: jobs };
    writeFileSync(join(folder, "rules.json"), JSON.stringify({ groups }));
    writeFileSync(join(folder, "config.json"), JSON.stringify(config));
    const flags = [
      `--config.file=${folder}/config.json`,
      `--storage.tsdb.path=${folder}/data`,
      `--web.listen-address=${urlHost(network?.address ?? "127.0.0.1")}:0`,
    ];
    const child = network
      ? spawn("nsenter", [`--target=${network.pid}`, "--net", "prometheus", ...flags])
      : spawn("prometheus", flags);
    let log = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      log = (log + text).slice(-20_000);
    });
    const closed = once(child, "close").catch((error) => {
      log += String(error);
    });
    const stop = async (): Promise<void> => {
      child.kill("SIGKILL");
      await closed;
      rmSync(folder, { recursive: true, force: true });
    };
    const address = await until("Prometheus to listen", () => {
      if (child.exitCode !== null) throw new Hopeless(`Prometheus has ended: ${log}`);
      const isReady = log.includes("Server is ready");
      return isReady && /Listening on.*address=(\S+:[1-9]\d*)\s/.exec(log)?.[1];
    }).catch(async (error) => {
      await stop();
      throw error;
    });
    return new Prometheus(`http://${address}`, stop);
  }

  /** The `data` of an answer of the HTTP API. Rejects with Hopeless if the request is invalid. */
  async get<T>(path: string, parameters: Record<string, string> = {}): Promise<T> {
    const response = await fetch(`${this.#url}/api/v1/${path}?${new URLSearchParams(parameters)}`);
    const { data, error } = (await response.json()) as { data: T; error?: string };
    if (response.ok) return data;
    const message = `${JSON.stringify(parameters)}: ${error}`;
    throw [400, 422].includes(response.status) ? new Hopeless(message) : new Error(message);
  }

  /** Waits until each group of rules has been evaluated twice, so once on the present samples. */
  async untilEvaluated(): Promise<void> {
    const times = async (): Promise<string[]> => {
      const { groups } = await this.get<{ groups: { lastEvaluation: string }[] }>("rules");
      return groups.map((group) => group.lastEvaluation);
    };
    for (let round = 0; round < 2; round++) {
      const before = await times();
      const hasMoved = async () => (await times()).every((time, index) => time !== before[index]);
      await until("an evaluation of the rules", hasMoved, 60, 500);
    }
  }

  /** The samples of an instant query, without those that a panel cannot draw. */
  async query(query: string): Promise<Sample[]> {
    const { result } = await this.get<{ result: Sample[] }>("query", { query });
    return result.filter(({ value }) => Number.isFinite(Number(value[1])));
  }
}
