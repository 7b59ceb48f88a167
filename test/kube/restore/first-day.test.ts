// Applies the first day's manifest with kubectl, over the fields that a restore or a switchover has left.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { admin, findProgram } from "../../../rigs/kube/api-server.ts";
import { api, edit, getCluster, make, server, skip } from "../../../rigs/kube/environment.ts";
import type { ObserveContext } from "../../../src/operator/cluster/observe/context.ts";
import { observeRequests } from "../../../src/operator/cluster/observe/recovery/requests.ts";
import { resolveSource } from "../../../src/operator/cluster/observe/recovery/source.ts";
import { buildCluster } from "../../../src/operator/restore/objects.ts";
import {
  type EtcdCluster,
  type EtcdRestore,
  isFromPlugin,
  type KubeObject,
  resources,
} from "../../../src/operator/types/index.ts";
import { run } from "../../operator/story.ts";
import { World } from "../../operator/world.ts";
import { makeRestore, s3 } from "../rig/objects.ts";
import "../rig/server.ts";

const key = "default/a/20260101T000000Z-0a0b0c0d.db.zst";
const ifNoBackup = "StartEmpty";
const firstDays = {
  once: { ifNoBackup },
  empty: { ifNoBackup, source: { location: { s3 } } },
  chart: { ifNoBackup, source: { location: { s3 } }, job: { scratchSize: "1Gi" } },
  named: { ifNoBackup, source: { location: { s3, cluster: "default/a", lineage: "x" } } },
  bucket: { ifNoBackup, source: { location: { s3: { bucket: "other" } } } },
  gcs: { ifNoBackup, source: { location: { gcs: { bucket: "other", gkeEnvironment: true } } } },
  schedule: { source: { scheduleRef: { name: "nightly" } } },
  backup: { source: { backupRef: { name: "first" } } },
  standby: { standby: {}, source: { location: { s3, cluster: "dr/a" } } },
};
const modes = { client: [], server: ["--server-side", "--force-conflicts"] };

const clusterWith = (name: string, restore: object): EtcdCluster =>
  make(name, { replicas: 1, storage: { size: "1Gi" }, bootstrap: { restore } });

async function apply(items: readonly KubeObject[], flags: readonly string[]): Promise<void> {
  const file = `${server.folder}/first-day.json`;
  writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  const access = [
    `--kubeconfig=${server.kubeconfig(admin)}`,
    `--cache-dir=${server.folder}/kubectl`,
  ];
  const program = findProgram("kubectl", "newest") ?? "kubectl";
  await promisify(execFile)(program, [...access, "apply", "-f", file, ...flags]);
}

/** Plans the stored spec in a model whose seed Job never ends. Resolves to what is latched. */
async function latchedIn(world: World): Promise<object> {
  const { metadata, spec } = await getCluster(world.cluster.metadata.name);
  const { signal } = new AbortController();
  world.bootstrapSource = await resolveSource(api, metadata, spec.bootstrap!.restore!, signal);
  world.edit({ bootstrap: spec.bootstrap! });
  world.frozen = true;
  run(world);
  const { transition, problems = [] } = world.cluster.status ?? {};
  assert.deepEqual([transition?.phase, problems, world.sets.size], ["Restoring", [], 0]);
  return { source: transition?.restore?.source, standby: transition?.restore?.standby };
}

/** Creates the cluster as an EtcdRestore does. */
async function restore({ metadata: { name }, spec }: EtcdCluster, point = {}): Promise<void> {
  const source = { location: { s3, key }, ...point };
  const request = makeRestore(name, { clusterRef: { name }, clusterSpec: spec, source });
  await api.create(resources.etcdClusters, buildCluster(request));
}

/** Leaves the fields that `switchover` gives the old source of a pair without spec.pair. */
async function turnAround(cluster: EtcdCluster): Promise<void> {
  const source = { location: { s3, cluster: "dr/a" } };
  await api.setFields(resources.etcdClusters, cluster, {
    "/spec/bootstrap/restore": { source, standby: { replaces: "1a", takeOver: "back" } },
  });
}

const events = {
  key: (it: EtcdCluster) => restore(it),
  time: (it: EtcdCluster) => restore(it, { history: "h1", targetTime: "2026-01-01T00:05:00Z" }),
  drill: turnAround,
};

for (const [event, happen] of Object.entries(events)) {
  for (const [mode, flags] of Object.entries(modes)) {
    test(`a ${mode}-side apply of the first day's manifest keeps the source (${event})`, {
      skip,
    }, async () => {
      const all = Object.entries(firstDays).map(([name, it]) =>
        clusterWith(`${event}-${mode}-${name}`, it),
      );
      if (event === "drill") await apply(all, flags);
      await Promise.all(all.map(happen));
      const worlds = all.map(({ metadata, spec }) => new World(metadata.name, spec));
      const before = await Promise.all(worlds.map(latchedIn));
      await apply(all, flags);
      assert.deepEqual(await Promise.all(worlds.map(latchedIn)), before);
      // Git can still change a cluster whose fields are merged.
      await apply(
        all.map((it) => ({ ...it, spec: { ...it.spec, replicas: 3 } })),
        flags,
      );
      for (const { metadata } of all) {
        await api.delete(resources.etcdClusters, "default", metadata.name);
      }
    });
  }
}

test("an apply removes the source of an earlier manifest", { skip }, async () => {
  for (const [mode, flags] of Object.entries(modes)) {
    const name = `once-${mode}`;
    const stored = async () => (await getCluster(name)).spec.bootstrap?.restore;
    await apply([clusterWith(name, firstDays.chart)], flags);
    await apply([clusterWith(name, firstDays.once)], flags);
    assert.deepEqual(await stored(), { ifNoBackup, source: {} });
    const { generation } = (await getCluster(name)).metadata;
    await apply([clusterWith(name, firstDays.once)], flags);
    assert.equal((await getCluster(name)).metadata.generation, generation);
    await apply([clusterWith(name, firstDays.chart)], flags);
    assert.deepEqual(await stored(), firstDays.chart);
    await api.delete(resources.etcdClusters, "default", name);
  }
});

test("the source can leave a manifest that was applied over a restore", { skip }, async () => {
  for (const [mode, flags] of Object.entries(modes)) {
    const name = `restored-${mode}`;
    await restore(clusterWith(name, firstDays.empty));
    await apply([clusterWith(name, firstDays.empty)], flags);
    await apply([clusterWith(name, firstDays.once)], flags);
    // The server keeps the fields that the restore has set, and kubectl removes the whole source.
    const source = mode === "server" ? { location: { s3, key } } : {};
    assert.deepEqual((await getCluster(name)).spec.bootstrap?.restore, { ifNoBackup, source });
    await api.delete(resources.etcdClusters, "default", name);
  }
});

test("a manifest with only spec.pair keeps a restore that has not begun yet", {
  skip,
}, async () => {
  for (const [mode, flags] of Object.entries(modes)) {
    const name = `pair-${mode}`;
    const source = { location: { s3, key } };
    const clusterSpec = { replicas: 1, storage: { size: "1Gi" } };
    const asked = makeRestore(name, {
      mode: "NewCluster",
      clusterRef: { name },
      clusterSpec,
      source,
    });
    await api.create(
      resources.etcdClusters,
      buildCluster(await api.create(resources.etcdRestores, asked)),
    );
    const pair = { sides: [`default/${name}`, "dr/a"], primary: "dr/a" };
    await apply([make(name, { ...clusterSpec, pair })], flags);
    const cluster = await getCluster(name);
    const requests = await observeRequests(cluster, {
      api,
      reader: api,
    } as unknown as ObserveContext);
    const world = new World(name, cluster.spec);
    const observe = world.observe.bind(world);
    world.observe = () => ({ ...observe(), ...requests });
    assert.deepEqual(await latchedIn(world), { source, standby: undefined });
    await api.delete(resources.etcdRestores, "default", name);
    await api.delete(resources.etcdClusters, "default", name);
  }
});

test("a request that kubectl has applied does not pass for the plugin's", { skip }, async () => {
  const asked = (name: string) => makeRestore(name, { source: { location: { s3, key } } });
  const made = await api.create(resources.etcdRestores, asked("by-plugin"));
  assert.ok(isFromPlugin(made));
  await api.delete(resources.etcdRestores, "default", "by-plugin");
  for (const [mode, flags] of Object.entries(modes)) {
    await apply([asked(mode)], flags);
    const metadata = { annotations: { written: "by the operator" } };
    const applied = await api.patch<EtcdRestore>(resources.etcdRestores, "default", mode, {
      metadata,
    });
    assert.ok(!isFromPlugin(applied), mode);
    await api.delete(resources.etcdRestores, "default", mode);
  }
});

test("an edit of the manifest itself is refused if a disaster would refuse it", {
  skip,
}, async () => {
  await api.create(resources.etcdClusters, clusterWith("edited-day", firstDays.empty));
  for (const [restore, message] of [
    [{ standby: {} }, /must not start empty/],
    [{ source: { location: { key } } }, /without key/],
    [{ source: { scheduleRef: { name: "a" } } }, /at most one source/],
    [{ source: { location: { pvc: { claimName: "a" } } } }, /exactly one storage/],
  ] as const) {
    await assert.rejects(edit("edited-day", { bootstrap: { restore } }), message);
  }
  await api.delete(resources.etcdClusters, "default", "edited-day");
});
