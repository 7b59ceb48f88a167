// A real kube-apiserver keeps its watch on the store through a burst of writes, and the compaction after it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { admin, missingTools, startApiServer } from "../../rigs/kube/api-server.ts";
import { startCounting } from "../../rigs/kube/requests.ts";
import { quoin } from "../../rigs/members/member.ts";
import { until } from "../../rigs/until.ts";
import { resource } from "../../src/operator/runtime/resource.ts";

/** Kubernetes itself writes none of these, so their metrics count only the burst. */
const podTemplates = resource("v1", "PodTemplate", "podtemplates");
const writers = 200;
const writesEach = 100;

test("an API server gets all of 20,000 writes without listing again", {
  skip: missingTools("newest"),
}, async () => {
  await using server = await startApiServer("newest", quoin);
  using stack = new DisposableStack();
  const api = stack.adopt(server.api(admin), (it) => it.close());
  using store = server.store.client();
  // The burst is 80 MB, which is more than the store queues for its watchers.
  const metadata = { namespace: "default", name: "a", annotations: { text: "x".repeat(4000) } };
  const template = { spec: { containers: [{ name: "main", image: "none" }] } };
  const object = { apiVersion: "v1", kind: "PodTemplate", metadata, template };
  await api.create(podTemplates, object);
  // A list waits until the API server's cache has the object.
  await api.list(podTemplates, {});
  const key = "/registry/podtemplates/default/a";
  const [stored] = (await store.kv.get(key)).kvs;
  assert.ok(stored);
  const counted = await startCounting(server, podTemplates);

  // Through the API server, the writes could never outrun its watch.
  const write = async (): Promise<void> => {
    for (let i = 0; i < writesEach; i++) await store.kv.put(key, stored.value);
  };
  await Promise.all(Array.from({ length: writers }, write));
  const revision = (await store.kv.get(key)).kvs[0]?.modRevision ?? assert.fail("the key is gone");
  await store.kv.compact(revision);

  const cachedRevision = async (): Promise<number> =>
    stored.modRevision + (await counted())("apiserver_watch_cache_resource_version");
  await until("the last write", async () => (await cachedRevision()) >= revision, 120, 500);
  const growth = await counted();
  assert.equal(growth("apiserver_watch_cache_initializations_total"), 0);
  assert.equal(growth("apiserver_watch_cache_events_received_total"), writers * writesEach);
});
