// A user moves Bitnami's etcd 3.6 with the commands of the status, after turning back twice.
// Another brings the members of Milvus's etcd back with the commands of the runbook.

import assert from "node:assert/strict";
import { Page, Shell } from "../../rigs/manual-page.ts";
import { type Pod, resources } from "../../src/operator/types/index.ts";
import { api, condition, killLeadingOperator } from "../rig/index.ts";
import { withApplication } from "./application.ts";
import { rootUser } from "./bitnami.ts";
import { asksToScale, awaitsTakeOver, hasOldMembers, isIn } from "./move.ts";
import { quotaBytes, secret, volumeSize } from "./objects.ts";
import { assertMoves, scenario } from "./scenario.ts";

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
      await cluster.obeyUntil("the last action", asksToScale(0));
      await cluster.obeyUntil("the end", (it) => it?.status?.import?.action === undefined);
    });
  },
);

scenario(
  "an import waits for a rollout, and after an abort the runbook brings back members without a hook",
  { name: "runbook", version: "3.5", replicas: 3, hasIdleHook: true },
  async ({ t, old, cluster }) => {
    const before = await old.members();
    const contents = await old.contents();
    const [bringBack, afterwards] = new Page("docs/runbooks/import-blocked.md").blocks.filter(
      ({ heading }) => heading === "An old member does not come back",
    );
    assert.ok(bringBack && afterwards);
    using shell = new Shell({ SET: "etcd" });
    await shell.run(`alias kubectl='kubectl -n ${cluster.namespace}'`);
    const setGates = (...readinessGates: object[]): Promise<string> =>
      cluster.kubectl(
        "patch",
        "statefulset/etcd",
        "--type=merge",
        "-p",
        JSON.stringify({ spec: { template: { spec: { readinessGates } } } }),
      );

    async function endRollout(): Promise<void> {
      await cluster.waitFor("the wait for the rollout", (it) =>
        JSON.stringify(it?.status?.conditions ?? []).includes("waiting for the rollout"),
      );
      assert.ok(isIn("Checking")(await cluster.get()));
      assert.deepEqual(await old.members(), before);
      await setGates();
    }

    async function followRunbook(commands: string): Promise<void> {
      for (const pod of ["etcd-1", "etcd-2"]) {
        await cluster.waitFor(`${pod} to be turned away`, async () =>
          (await cluster.kubectl("logs", pod)).includes("permanently removed"),
        );
        await shell.run(`POD=${pod}\n${commands}`);
      }
    }

    // The rollout stops at its first pod, although all members are healthy.
    await setGates({ conditionType: "quoin.dev/never" });
    await cluster.waitFor("etcd-2 to restart", async () => {
      const { spec, status } = await api.get<Pod>(resources.pods, cluster.namespace, "etcd-2");
      return spec?.readinessGates !== undefined && status?.containerStatuses?.[0]?.ready === true;
    });
    await Promise.all([cluster.plugin("--skip-backup"), endRollout()]);

    await withApplication(t, old, async () => {
      await cluster.patch({ bootstrap: { import: { takeOver: true } } });
      await cluster.obeyUntil("the second old member's turn", asksToScale(1));
      // Otherwise the last old member would leave too.
      await cluster.patch({ bootstrap: { import: { takeOver: false } } });
      await cluster.kubectl("scale", "statefulset/etcd", "--replicas=1");
      await cluster.waitFor("the second removal", hasOldMembers(1));
      // A pod that is still stopping can log its removal too.
      await old.hasPods(1);
      await Promise.all([cluster.abortAndCleanUp(), followRunbook(bringBack.text)]);
    });
    await shell.run(afterwards.text);
    await old.hasPods(3);
    // The members that came back have new IDs.
    assert.deepEqual({ ...(await old.members()), ids: before.ids }, before);
    assert.deepEqual(await old.contents(), contents);
  },
);
