// The frame of an import test: a namespace, an operator and an old cluster with data.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { deleteNamespace, kubectl, on, prepareNamespace } from "../rig/index.ts";
import { type Application, withApplication } from "./application.ts";
import { Move, say } from "./move.ts";
import { OldCluster, type Source } from "./old-cluster.ts";

interface Scene {
  readonly t: TestContext;
  readonly old: OldCluster;
  readonly cluster: Move;
}

/** A test in the namespace `e2e-import-NAME`. With E2E_KEEP=true, that stays until the next run. */
export function scenario(
  title: string,
  source: Source & { readonly name: string },
  body: (scene: Scene) => Promise<void>,
): void {
  const namespace = `e2e-import-${source.name}`;
  test(title, async (t) => {
    await discard(namespace);
    if (process.env["E2E_KEEP"] !== "true") t.after(() => discard(namespace));
    await prepareNamespace(namespace);
    const old = new OldCluster(namespace, source);
    const cluster = new Move(namespace, t.signal);
    await on(cluster, async () => {
      await old.start();
      say(`etcd ${source.version} runs in ${namespace}`);
      await body({ t, old, cluster });
    })(t);
  });
}

/** Asserts that `move` replaces all members behind the old Service, and that nothing else changes for clients. */
export async function assertMoves(
  { t, old, cluster }: Scene,
  move: (application: Application) => Promise<void>,
): Promise<void> {
  const { clusterId } = await old.members();
  const contents = await old.contents();
  await withApplication(t, old, async (application) => {
    await move(application);
    await old.hasPods(0);
    await cluster.settled(old.source.replicas);
  });
  const { status } = await cluster.get();
  const now = await old.members();
  assert.equal(status?.import?.phase, "Completed");
  assert.equal(now.clusterId, clusterId);
  assert.deepEqual(now.names, status?.members?.map(({ name }) => name).sort());
  assert.deepEqual(await old.contents(), contents);
}

/** A failed test can leave an import whose finalizer waits for a way back that nobody takes. */
async function discard(namespace: string): Promise<void> {
  await deleteNamespace(namespace);
  const inside = (...args: string[]) => kubectl(["-n", namespace, ...args]);
  const kinds = "etcdclusters,etcdrestores,etcdbackups";
  // The definitions may be missing, and an object may go by itself.
  const names = await inside("delete", kinds, "--all", "--wait=false", "-o=name").catch(() => "");
  for (const name of names.match(/^\S+$/gm) ?? []) {
    await inside("patch", name, "--type=merge", '-p={"metadata":{"finalizers":null}}').catch(
      () => "",
    );
  }
}
