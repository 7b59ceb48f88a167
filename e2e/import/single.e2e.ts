// The plugin replaces a lone member, which is the default of Bitnami's chart.

import assert from "node:assert/strict";
import { kubectl } from "../rig/index.ts";
import { assertMoves, scenario } from "./scenario.ts";

scenario(
  "an aborted attempt leaves nothing, and then one old member becomes one new member",
  { name: "single", version: "3.5", replicas: 1 },
  (scene) =>
    assertMoves(scene, async () => {
      const { cluster } = scene;
      const kinds = "etcdbackups,etcdbackupschedules,pvc,secrets";
      const objects = () => kubectl(["-n", cluster.namespace, "get", kinds, "-o=name"]);
      const before = await objects();
      await cluster.plugin();
      assert.match(await objects(), /etcdbackup\.quoin\.dev\/store-import-/);
      await cluster.abortAndCleanUp();
      await cluster.waitFor(
        "the attempt's objects to go",
        async () => (await objects()) === before,
      );
      await cluster.plugin("--yes", "--skip-backup");
    }),
);
