// A user moves Bitnami's etcd 3.6 with the commands of the status, after turning back twice.

import assert from "node:assert/strict";
import { rootUser } from "./import/bitnami.ts";
import { awaitsTakeOver, hasOldMembers, isIn } from "./import/move.ts";
import { quotaBytes, secret, volumeSize } from "./import/objects.ts";
import { assertMoves, scenario } from "./import/scenario.ts";
import { condition, killLeadingOperator } from "./rig/index.ts";

scenario(
  "etcd 3.6 is refused, left twice, and then moved by hand",
  { name: "by-hand", version: "3.6", replicas: 3 },
  async (scene) => {
    const { old, cluster } = scene;
    const before = await old.members();
    const setPassword = (password: string) =>
      old.apply([secret("login", { username: rootUser.name, password })]);
    const begin = (takeOver: boolean) =>
      cluster.apply({
        replicas: 3,
        storage: { size: volumeSize },
        etcdOptions: { quotaBackendBytes: quotaBytes },
        tls: { client: { mode: "Disabled" }, peer: { mode: "Disabled" } },
        auth: { secretRef: { name: "login" } },
        serviceAliases: ["etcd"],
        bootstrap: {
          import: { endpoints: old.endpoints, statefulSet: "etcd", skipBackup: true, takeOver },
        },
      });

    await assertMoves(scene, async () => {
      await setPassword("wrong");
      await begin(false);
      await cluster.waitFor(
        "the refusal",
        (it) => it !== undefined && condition(it, "Degraded") === "True ImportRefused",
      );
      assert.deepEqual(await old.members(), before);
      assert.deepEqual([await cluster.pods(), await cluster.volumes()], [[], []]);
      await killLeadingOperator();

      await setPassword(rootUser.password);
      await cluster.waitFor("the learner to follow", awaitsTakeOver);
      assert.equal((await old.members()).ids.length, 4);
      await cluster.delete();
      assert.deepEqual(await old.members(), before);

      await begin(true);
      await cluster.obeyUntil("the first removal", hasOldMembers(2));
      await cluster.kubectl("delete", "etcdcluster", cluster.name, "--wait=false");
      await cluster.waitFor("the way back", isIn("Returning"));
      await killLeadingOperator();
      await cluster.obeyUntil("the deletion", (it) => it === undefined);
      await old.hasPods(3);
      // The member that came back has a new ID.
      assert.deepEqual({ ...(await old.members()), ids: before.ids }, before);

      await begin(true);
      await cluster.obeyUntil(
        "the last action",
        (it) => it?.status?.import?.action?.scale?.replicas === 0,
      );
      await cluster.obeyUntil("the end", (it) => it?.status?.import?.action === undefined);
    });
  },
);
