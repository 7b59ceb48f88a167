/** Clusters before and after a loss, and the CA that their user keeps. */

import assert from "node:assert/strict";
import type { Secret } from "../../../src/operator/types/index.ts";
import { World } from "../world.ts";

/** A new EtcdCluster with both CAs of the operator, and the Secrets that were applied before it. */
export function applied(nowMs: number, secrets: readonly Secret[] = [], name = "a"): World {
  const tls = { client: { mode: "Operator" }, peer: { mode: "Operator" } } as const;
  const world = new World(name, { replicas: 1, storage: { size: "1Gi" }, tls });
  const metadata = { ...world.cluster.metadata, uid: crypto.randomUUID() };
  world.cluster = { ...world.cluster, metadata };
  world.nowMs = nowMs;
  for (const secret of secrets) world.putSecret(secret);
  return world;
}

export const secretIn = (world: World, name = "a-ca"): Secret =>
  world.secrets.get(name) ?? assert.fail(`Secret ${name} is missing`);

/** What the manual's command leaves of a Secret. */
export const stripped = ({ metadata: { name }, ...secret }: Secret): Secret => ({
  ...secret,
  metadata: { name },
});
