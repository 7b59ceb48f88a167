// The plugin moves Bitnami's etcd 3.5, while the operator and members are killed.

import assert from "node:assert/strict";
import { type Pod, resources } from "../../src/operator/types/index.ts";
import { api, killLeadingOperator, killProcess, processOf, Restores } from "../rig/index.ts";
import type { Application } from "./application.ts";
import { awaitsTakeOver, hasOldMembers, isIn, type Move, say } from "./move.ts";
import { assertMoves, scenario } from "./scenario.ts";

async function killOperator(cluster: Move): Promise<void> {
  await killLeadingOperator();
  say(`killed the operator in phase ${(await cluster.get()).status?.import?.phase ?? "Checking"}`);
}

async function killMember(pod: Pod | undefined, ...words: string[]): Promise<void> {
  assert.ok(pod);
  await killProcess(processOf(pod, words));
  say(`killed ${pod.metadata.name}`);
}

async function disturbFollowing(cluster: Move): Promise<void> {
  await cluster.waitFor("the EtcdCluster", (found) => found !== undefined);
  await killOperator(cluster);
  await cluster.waitFor("the learner", isIn("Following"));
  await killOperator(cluster);
}

async function disturbTakeOver(cluster: Move, application: Application): Promise<void> {
  await cluster.waitFor("the take-over", isIn("TakingOver"));
  // This member may lead, and etcd then fails the logins that are under way.
  application.mayLoseLogin(true);
  await killMember(await api.get<Pod>(resources.pods, cluster.namespace, "etcd-1"), "etcd");
  await cluster.waitFor("the first removal", hasOldMembers(2));
  application.mayLoseLogin(false);
  await killMember((await cluster.pods())[0], "quoin", "server");
  await killOperator(cluster);
  await cluster.waitFor("the last removal", isIn("Completed"));
  await killOperator(cluster);
}

scenario(
  "etcd 3.5 moves in despite kills, and its Service outlasts a restore",
  { name: "kills", version: "3.5", replicas: 3 },
  async (scene) => {
    const { old, cluster } = scene;
    await assertMoves(scene, async (application) => {
      await Promise.all([cluster.plugin(), disturbFollowing(cluster)]);
      assert.ok(awaitsTakeOver(await cluster.get()));
      await Promise.all([cluster.plugin("--yes"), disturbTakeOver(cluster, application)]);
    });

    const contents = await old.contents();
    const { clusterId } = await old.members();
    const restores = new Restores(cluster.namespace);
    const backupRef = { name: (await cluster.get()).status?.import?.backup };
    await restores.begin("back", cluster.name, {
      source: { backupRef },
      safetyBackup: { skip: true },
    });
    await restores.reaches("back", "Completed");
    await cluster.settled(3);
    assert.notEqual((await old.members()).clusterId, clusterId);
    assert.deepEqual(await old.contents(), contents);
  },
);
