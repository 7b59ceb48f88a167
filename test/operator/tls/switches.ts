// Drives switches of TLS in the model, and checks every connection after every step.

import assert from "node:assert/strict";
import { conditionOf, render, type TlsSpec } from "../../../src/operator/types/index.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";
import { brokenConnections, portsSummary } from "./model.ts";

const ref = (name: string) => ({ name });
const issued = (name: string): TlsSpec => ({
  client: { mode: "CertManager", issuerRef: ref(name), allowPlaintext: false },
  peer: { mode: "CertManager", issuerRef: ref(`${name}-peers`) },
});
export const specs = {
  plain: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } },
  own: { client: { mode: "Operator", allowPlaintext: false }, peer: { mode: "Operator" } },
  red: issued("red"),
  blue: issued("blue"),
  given: {
    client: {
      mode: "Secret",
      allowPlaintext: false,
      secretRef: ref("web"),
      clientSecretRef: ref("admin"),
      applicationSecretRef: ref("apps"),
    },
    peer: { mode: "Secret", secretRef: ref("peers") },
  },
} satisfies Record<string, TlsSpec>;
export type Name = keyof typeof specs;

export function start(tls: TlsSpec, replicas = 3): World {
  const world = new World("a", { replicas, storage: { size: "1Gi" }, tls });
  for (const name of ["web", "admin", "apps", "peers"]) {
    world.putSecret(world.issuer.issue(name, ["*.a-peer.ns.svc"], world.nowMs));
  }
  run(world, [], 400);
  return world;
}

/** Makes up to `limit` reconciles. True if the operator has then nothing left to do. */
export function advance(world: World, limit: number, story: string): boolean {
  for (let i = 0; i < limit; i++) {
    const decided = reconcile(world).plan;
    if (decided.reason === "Stable") return true;
    if (decided.step === undefined) world.tick();
    if (render(decided.message).startsWith("applications have until")) world.nowMs += 3_600_000;
    const told = `${story}, after "${render(decided.message)}"`;
    assert.deepEqual(brokenConnections(world), [], told);
    assert.ok(world.hasQuorum(), told);
  }
  return false;
}

/** Without the suffixes of Secrets, which depend on the cluster's history. */
export const shape = (world: World): string[] =>
  portsSummary(world).map((line) => line.replace(/-[0-9a-f]{6}\b/g, ""));

const shapes: { [name in Name]?: string[] } = {};

/** The shape of a cluster that was created with this spec. */
export function shapeOfNew(name: Name): string[] {
  shapes[name] ??= shape(start(specs[name]));
  return shapes[name];
}

export function assertArrives(world: World, wanted: readonly string[], story: string): void {
  assert.ok(advance(world, 400, story), `${story}: ${JSON.stringify(world.cluster.status)}`);
  assert.deepEqual(shape(world), wanted, story);
  assert.equal(conditionOf(world.cluster, "Degraded")?.status, "False", story);
}
