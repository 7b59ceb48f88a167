// Repeats a visit, and watches the server's memory and a good client meanwhile.

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { procFile } from "../../../rigs/machine/proc.ts";
import { type Setting, startTarget } from "./targets.ts";
import { dial, type Visit } from "./visits.ts";

const growthMiBMax = 100;
const visitsAtOnce = 8;
/** Between two good clients. */
const restMs = 250;

export interface Nuisance {
  readonly name: string;
  readonly connections: number;
  readonly visit: () => Visit;
  /** What the manual lets such requests hold. It is allowed beside the growth. */
  readonly budgetMiB?: number;
  /** The server's processor time for one visit. */
  readonly cpuMsMax?: number;
}

const statusMiB = (pid: number, name: string): number =>
  Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(procFile(pid, "status"))?.[1]) / 1024;

/** Without the pages of the program's files, which the kernel drops when it needs them. */
const memoryMiB = (pid: number): number => statusMiB(pid, "RssAnon");

function cpuMs(pid: number): number {
  const fields = procFile(pid, "stat")
    .replace(/^.*\) /, "")
    .split(" ");
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

export function withstands(setting: Setting, nuisance: Nuisance): void {
  const { port, limitMiB } = setting;
  const limit = limitMiB === undefined ? "" : ` in ${limitMiB} MiB`;
  const skip = limitMiB !== undefined && process.getuid?.() !== 0 && "a cgroup needs root";
  test(`${port}${limit}: ${nuisance.name}`, { skip }, async (t) => {
    await using target = await startTarget(setting);
    const { pid } = target;
    const sockets = new Set<Socket>();
    using stack = new DisposableStack();
    stack.defer(() => {
      for (const socket of sockets) socket.destroy();
    });
    const visit = nuisance.visit();
    const beforeMiB = memoryMiB(pid);
    const beforeMs = cpuMs(pid);
    let peakMiB = beforeMiB;
    const sampler = setInterval(() => {
      peakMiB = Math.max(peakMiB, memoryMiB(pid));
    }, 20);
    stack.defer(() => clearInterval(sampler));

    let left = nuisance.connections;
    const stranger = async (): Promise<void> => {
      while (left-- > 0) {
        const socket = dial(target.port).once("close", () => sockets.delete(socket));
        sockets.add(socket);
        await visit(socket);
      }
    };
    let slowestMs = 0;
    const goodClients = async (): Promise<void> => {
      // The last ones meet what the strangers have left behind.
      for (let more = 3; more > 0; more -= left > 0 ? 0 : 1) {
        const begunMs = performance.now();
        await target.serveGoodClient();
        slowestMs = Math.max(slowestMs, performance.now() - begunMs);
        await pause(restMs);
      }
    };
    stack.defer(() => {
      left = 0;
    });
    await Promise.all([goodClients(), ...Array.from({ length: visitsAtOnce }, stranger)]);

    const grownMiB = Math.round(peakMiB - beforeMiB);
    const eachMs = (cpuMs(pid) - beforeMs) / nuisance.connections;
    const figures = `grew by ${grownMiB} MiB, ${eachMs.toFixed(1)} ms of CPU for each connection`;
    t.diagnostic(`${figures}, the slowest good client took ${Math.round(slowestMs)} ms`);
    assert.ok(grownMiB < growthMiBMax + (nuisance.budgetMiB ?? 0), figures);
    assert.ok(eachMs < (nuisance.cpuMsMax ?? Number.POSITIVE_INFINITY), figures);
  });
}
