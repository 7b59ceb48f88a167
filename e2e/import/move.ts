// The new cluster, and what a user does to move into it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Hopeless } from "../../rigs/until.ts";
import type { ImportStatus } from "../../src/operator/types/index.ts";
import { type EtcdCluster, resources } from "../../src/operator/types/index.ts";
import { api, condition, execute, kubectlQuoin, TestCluster } from "../rig/index.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { preloadMb } from "./objects.ts";

const moveSeconds = 480 + preloadMb;

/** With the time, like the application's lines about slow writes. */
export const say = (text: string): void =>
  console.error(new Date().toTimeString().slice(0, 8), text);

/** The cluster is undefined while it does not exist. */
type Goal = (cluster: EtcdCluster | undefined) => boolean;

export const isIn =
  (phase: ImportStatus["phase"]): Goal =>
  (cluster) =>
    cluster?.status?.import?.phase === phase;

export const awaitsTakeOver: Goal = (cluster) =>
  cluster !== undefined && condition(cluster, "Progressing").endsWith(" AwaitingTakeOver");

export const asksToScale =
  (replicas: number): Goal =>
  (cluster) =>
    cluster?.status?.import?.action?.scale?.replicas === replicas;

export const hasOldMembers =
  (count: number): Goal =>
  (cluster) =>
    cluster?.status?.import?.oldMembers?.length === count;

export class Move extends TestCluster {
  readonly #signal: AbortSignal;
  #said = "";

  /** `signal` ends the plugin and the waits. */
  constructor(namespace: string, signal: AbortSignal) {
    super(namespace, "store");
    this.#signal = signal;
  }

  /** kubectl quoin import --apply. It must succeed. */
  async plugin(...flags: string[]): Promise<void> {
    await this.#import("--from-statefulset=etcd", "--apply", ...flags);
  }

  /** kubectl quoin import --abort, and then the commands that it prints. */
  async abortAndCleanUp(): Promise<void> {
    const lines = await this.#import("--abort", "--yes");
    for (const command of lines.filter((line) => line.startsWith("  kubectl "))) {
      await execute(["timeout", `${moveSeconds}`, "sh", "-c", command]);
    }
  }

  /** Resolves to the lines of its output. */
  async #import(...flags: string[]): Promise<string[]> {
    const args = ["-n", this.namespace, "import", this.name, ...flags];
    const child = spawn(kubectlQuoin, args, {
      stdio: ["ignore", "pipe", "pipe"],
      signal: this.#signal,
      timeout: moveSeconds * 1000,
    });
    const lines: string[] = [];
    for (const output of [child.stdout, child.stderr]) {
      createInterface(output)
        .on("line", say)
        .on("line", (line) => lines.push(line));
    }
    assert.deepEqual(
      await once(child, "close"),
      [0, null],
      `the plugin failed:\n${lines.join("\n")}`,
    );
    return lines;
  }

  /** Waits, and runs the commands that the status asks for meanwhile. */
  obeyUntil(what: string, goal: Goal): Promise<void> {
    let done: string | undefined;
    return this.waitFor(what, async (cluster) => {
      if (goal(cluster)) return true;
      const command = cluster?.status?.import?.action?.command;
      if (command !== undefined && command !== done) {
        say(`$ ${command}`);
        await execute(["sh", "-c", command]);
      }
      done = command;
      return false;
    });
  }

  async waitFor(
    what: string,
    goal: (cluster: EtcdCluster | undefined) => boolean | Promise<boolean>,
  ): Promise<void> {
    await untilLasting(what, async () => goal(await this.#look()), moveSeconds);
  }

  /** Prints the progress whenever it has changed. */
  async #look(): Promise<EtcdCluster | undefined> {
    if (this.#signal.aborted) throw new Hopeless("the test has ended");
    const { items } = await api.list<EtcdCluster>(resources.etcdClusters, {
      namespace: this.namespace,
    });
    const status = items[0]?.status;
    const news = (status?.conditions ?? [])
      .filter((it) => it.type === "Progressing" || (it.type === "Degraded" && it.status === "True"))
      .map(({ reason, message }) => `${reason}: ${message}`);
    const text = [status?.import?.phase ?? "no import", ...news].join(" | ");
    if (text !== this.#said) say(text);
    this.#said = text;
    return items[0];
  }
}
