// Drives an import in the model.

import assert from "node:assert/strict";
import { conditionOf, render } from "../../../src/operator/types/index.ts";
import { reconcile, stepText } from "../story.ts";
import { MixedWorld } from "./mixed-world.ts";

export const phase = (w: MixedWorld) => w.cluster.status?.import?.phase;
export const names = (w: MixedWorld): string[] => w.peers.map((p) => w.nameOf(p)).sort();
export const newVoters = (w: MixedWorld) =>
  w.peers.filter((p) => !p.learner && p.name.startsWith("a-"));
export const degraded = (w: MixedWorld): string =>
  conditionOf(w.cluster, "Degraded")?.message ?? "";
export const attached = (w: MixedWorld): number =>
  [...w.volumes.values()].filter((v) => !v.detached).length;
export const isHeld = (w: MixedWorld): boolean => (w.cluster.metadata.finalizers ?? []).length > 0;
export const isReady = (w: MixedWorld): boolean =>
  conditionOf(w.cluster, "Ready")?.status === "True";

/** One reconcile, with a user who obeys at once. Returns its step or its action. */
export function tick(w: MixedWorld): string {
  const { plan } = reconcile(w);
  w.obey();
  w.tick();
  return plan.step
    ? stepText(plan.step)
    : plan.action
      ? (render(plan.message).split(":")[0] ?? "")
      : "";
}

export function drive(w: MixedWorld, isDone: (w: MixedWorld) => boolean, tolerance = 0): string[] {
  const log: string[] = [];
  while (!isDone(w)) {
    log.push(tick(w));
    assert.ok(log.length < 300, conditionOf(w.cluster, "Progressing")?.message);
    assert.ok(w.tolerance >= tolerance, `tolerance ${w.tolerance} after ${log.join("\n")}`);
  }
  assert.deepEqual(w.errors, []);
  return log;
}

export function consenting(count: number, replicas = count): MixedWorld {
  const w = new MixedWorld(count, { replicas });
  w.ask({ takeOver: true });
  return w;
}
