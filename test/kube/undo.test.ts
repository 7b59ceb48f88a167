// ConfigMaps that were deleted by mistake come back, under a real kube-apiserver that stores them in Quoin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { execute } from "../../rigs/commands.ts";
import { admin, missingTools, startApiServer } from "../../rigs/kube/api-server.ts";
import { quoin } from "../../rigs/members/member.ts";
import { launchers } from "../../rigs/programs.ts";
import { until } from "../../rigs/until.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";

const configMaps = { group: "", apiVersion: "v1", kind: "ConfigMap", plural: "configmaps" };
type ConfigMap = KubeObject & { readonly data: Record<string, string> };

test("deleted ConfigMaps come back, and the API server's cache sees them", {
  skip: missingTools("newest"),
}, async (t) => {
  await using server = await startApiServer("newest", quoin);
  const api = server.api(admin);
  t.after(() => api.close());
  const namespace = "default";
  const create = (name: string) =>
    api.create<ConfigMap>(configMaps, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name, namespace },
      data: { name },
    });
  const made = [await create("a"), await create("b")];
  for (const name of ["a", "b"]) await api.delete(configMaps, namespace, name);
  made.push(await create("newer"));

  const flags = [
    `--endpoints=${server.store.endpoint}`,
    "--command-timeout=60s",
    "--prefix=/registry/configmaps/default/",
  ];
  const { code, output } = await execute([
    `${launchers}/quoin`,
    "undo",
    ...flags,
    `--to=${made[1]?.metadata.resourceVersion}`,
    "--apply",
  ]);
  assert.equal(code, 0, output);

  // The API server lists from its cache, which only its watch fills.
  const content = (items: readonly ConfigMap[]) =>
    items.map(({ metadata, data }) => [metadata.uid, data]);
  await until("the ConfigMaps", async () => {
    assert.deepEqual(
      content((await api.list<ConfigMap>(configMaps, { namespace })).items),
      content(made),
    );
    return true;
  });
  await api.delete(configMaps, namespace, "a");

  // With a finalizer, the API server stores a Terminating version before it deletes the object.
  const held = await api.patch<ConfigMap>(configMaps, namespace, "b", {
    metadata: { finalizers: ["quoin.dev/test"] },
  });
  await api.delete(configMaps, namespace, "b");
  const marked = await api.get<ConfigMap>(configMaps, namespace, "b");
  await api.patch(configMaps, namespace, "b", { metadata: { finalizers: null } });
  const undo = (...more: string[]) => execute([`${launchers}/quoin`, "undo", ...flags, ...more]);
  const markRevision = Number(marked?.metadata.resourceVersion);
  const warned = await undo(`--to=${markRevision}`);
  const advice = `--to=${markRevision - 1}`;
  assert.match(warned.output, new RegExp(`Terminating .*configmaps/default/b.* ${advice} is from`));
  assert.doesNotMatch((await undo(advice, "--apply")).output, /Terminating/);
  const { metadata } = await until("b", () => api.get<ConfigMap>(configMaps, namespace, "b"));
  assert.deepEqual([metadata.uid, metadata.deletionTimestamp], [held.metadata.uid, undefined]);
});
