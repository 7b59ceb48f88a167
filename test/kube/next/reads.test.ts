// Two API servers of the next Kubernetes, with their default gates, on three members.
//
// For a GET or a LIST, an API server asks its store only for the current revision. It then requests watch
// progress until its cache has reached that revision, and answers from the cache. After 3 s it falls back
// to reading the store. So a right answer proves little, and the tests also read the server's metrics.
//
// QUOIN_COMPAT_SUBJECT=etcd runs them on etcd.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import {
  type ApiServer,
  admin,
  missingTools,
  startApiServer,
} from "../../../rigs/kube/api-server.ts";
import { listPage, openWatch, startCounting } from "../../../rigs/kube/requests.ts";
import { createMembers, type Member, programNamed } from "../../../rigs/members/member.ts";
import { Hopeless, until } from "../../../rigs/until.ts";
import { type KubeApi, orUndefined, type Resource } from "../../../src/operator/runtime/index.ts";
import { resource as defineResource } from "../../../src/operator/runtime/resource.ts";
import type { KubeObject } from "../../../src/operator/types/index.ts";

/** Kubernetes itself neither reads nor writes these, so their metrics count only the tests' requests. */
const podTemplates = defineResource("v1", "PodTemplate", "podtemplates");
/** These have no watch cache, so their pages and watches come from the store. */
const events = defineResource("v1", "Event", "events");
const configMaps = defineResource("v1", "ConfigMap", "configmaps");
const namespace = "default";

/** The fields without which an object of a kind is invalid. */
const requiredFields: Readonly<Record<string, object>> = {
  PodTemplate: { template: { spec: { containers: [{ name: "main", image: "none" }] } } },
  Event: { involvedObject: { namespace } },
};

interface Server extends ApiServer {
  readonly client: KubeApi;
}

const stack = new AsyncDisposableStack();
let members: [Member, Member, Member];
/** Uses all members, so a read's revision and its progress can come from different ones. */
let spread: Server;
/** Uses only `pinnedMember`, so the tests know where its watches are. */
let pinned: Server;
let pinnedMember: Member;

async function startServer(storeMembers: readonly Member[]): Promise<Server> {
  const endpoints = storeMembers.map(({ endpoint }) => endpoint).join(",");
  const server = stack.use(
    await startApiServer("next", undefined, [`--etcd-servers=${endpoints}`]),
  );
  return { ...server, client: stack.adopt(server.api(admin), (it) => it.close()) };
}

/** Creates an object with a new name. The label `set` lets a test select its own objects. */
function create(server: Server, resource: Resource, set = "none"): Promise<KubeObject> {
  const metadata = { namespace, name: randomUUID(), labels: { set } };
  const { apiVersion, kind } = resource;
  return server.client.create(resource, { apiVersion, kind, metadata, ...requiredFields[kind] });
}

function change(server: Server, resource: Resource, object: KubeObject): Promise<KubeObject> {
  const annotations = { [randomUUID()]: "" };
  return server.client.patch(resource, namespace, object.metadata.name, {
    metadata: { annotations },
  });
}

const versionOf = ({ metadata }: KubeObject): string =>
  `${metadata.name}@${metadata.resourceVersion}`;

const versionsOf = (objects: readonly KubeObject[]): string[] => objects.map(versionOf).sort();

const consistentReads = "apiserver_watch_cache_consistent_read_total";
/** The reads of one `writeAndRead`. The writing server makes one more, for the deletion. */
const readsPerObject = 7;
/** The reads of `writeAndRead` after a write to another resource. No event brings the cache up to date for them. */
const readsThatNeedProgress = 2;

/** Follows an object's life, and reads it after each write. Throws Hopeless if a read is stale. */
async function writeAndRead(writer: Server, reader: Server): Promise<void> {
  const set = randomUUID();
  const created = await create(writer, podTemplates, set);
  const { name } = created.metadata;
  const get = async (): Promise<readonly KubeObject[]> => {
    const object = await orUndefined(reader.client.get(podTemplates, namespace, name));
    return object === undefined ? [] : [object];
  };
  const list = async (): Promise<readonly KubeObject[]> =>
    (await listPage(reader, podTemplates, { labelSelector: `set=${set}` })).items;
  const expect = async (read: typeof get, objects: readonly KubeObject[]): Promise<void> => {
    const found = versionsOf(await read());
    const wanted = versionsOf(objects);
    if (isDeepStrictEqual(found, wanted)) return;
    throw new Hopeless(`a ${read.name} gave [${found}] after the write of [${wanted}]`);
  };

  await expect(get, [created]);
  for (const read of [get, list]) {
    const changed = await change(writer, podTemplates, created);
    await expect(read, [changed]);
    await create(writer, configMaps);
    await expect(read, [changed]);
  }
  await writer.client.delete(podTemplates, namespace, name);
  await Promise.all([expect(get, []), expect(list, [])]);
}

/** Requires that every read of a run comes from the cache, without a fallback or a failure. */
async function assertReadsFromCache(writer: Server, reader: Server): Promise<void> {
  const objectCount = 5;
  const countSince = await startCounting(reader, podTemplates);
  for (let i = 0; i < objectCount; i++) await writeAndRead(writer, reader);
  const count = await countSince();

  const cachedReads = count(consistentReads, { success: "true", fallback: "false" });
  assert.equal(count(consistentReads) - cachedReads, 0, "some reads fell back or failed");
  assert.ok(cachedReads >= objectCount * readsPerObject, `${cachedReads} reads from the cache`);
  // A patch or a deletion that falls back shows only here.
  assert.equal(count("etcd_requests_total", { operation: "get" }), 0, "the store got a get");
  const notifications = count("etcd_bookmark_total");
  assert.ok(notifications >= objectCount * readsThatNeedProgress, `${notifications} notifications`);
}

async function assertBothReadFromCache(): Promise<void> {
  await assertReadsFromCache(spread, pinned);
  await assertReadsFromCache(pinned, spread);
}

/** After a fault, requests may fail or fall back until the server has reconnected. A stale read fails at once. */
async function untilReadsFromCache(writer: Server, reader: Server): Promise<void> {
  await until("reads to return to the watch cache", async () => {
    await assertReadsFromCache(writer, reader);
    return true;
  });
}

async function untilBothReadFromCache(): Promise<void> {
  await untilReadsFromCache(spread, pinned);
  await untilReadsFromCache(pinned, spread);
}

/** Lets a fault last until the cluster has served an object's writes and reads. */
async function untilServed(): Promise<void> {
  await until("writes and their reads", async () => {
    await writeAndRead(spread, spread);
    return true;
  });
}

/** Writes and reads through both servers while `fault` runs. A request may fail, but no read may be stale. */
async function assertNoStaleReadDuring(fault: () => Promise<void>): Promise<void> {
  let isOver = false;
  const load = (writer: Server, reader: Server) =>
    until(
      "a run of reads after the fault",
      async () => {
        await writeAndRead(writer, reader);
        return isOver;
      },
      300,
    );
  const faulted = fault().finally(() => {
    isOver = true;
  });
  await Promise.all([faulted, load(spread, pinned), load(pinned, spread)]);
}

/** Both servers patch one object at once. A write that loses waits for the revision of its failed transaction. */
async function assertConflictsResolve(): Promise<void> {
  const object = await create(spread, podTemplates);
  const countSince = await startCounting(pinned, podTemplates);
  let patchCount = 0;
  await until("conflicts in the store", async () => {
    await Promise.all([spread, pinned].map((it) => change(it, podTemplates, object))).catch(
      (error: unknown) => {
        throw new Hopeless("a patch failed", { cause: error });
      },
    );
    patchCount += 2;
    const count = await countSince();
    const conflicts = count("etcd_requests_total", { operation: "update" }) - patchCount / 2;
    return conflicts >= 10;
  });
  const { metadata } = await pinned.client.get(podTemplates, namespace, object.metadata.name);
  assert.equal(Object.keys(metadata.annotations ?? {}).length, patchCount);
}

/** Compacts revisions of which the watches of PodTemplates have not heard. The pinned member has then applied it. */
async function compactPastWatches(): Promise<void> {
  await create(spread, configMaps);
  await create(spread, configMaps);
  using client = pinnedMember.client();
  const { revision } = (await client.kv.get("any")).header!;
  await client.kv.compact(revision, { physical: true });
}

async function assertPagesAreOneState(resource: Resource): Promise<void> {
  for (let i = 0; i < 10; i++) await create(spread, resource, "paged");
  // A selector would keep the server from streaming a page from the store.
  let page = await listPage(pinned, resource, { limit: "3" });
  const { resourceVersion } = page.metadata;
  const whole = await listPage(pinned, resource, {
    resourceVersion,
    resourceVersionMatch: "Exact",
  });
  const paged = [...page.items];
  await spread.client.delete(resource, namespace, whole.items.at(-1)!.metadata.name);
  for (let i = 0; page.metadata.continue; i++) {
    await create(spread, resource);
    const server = i % 2 === 0 ? spread : pinned;
    page = await listPage(server, resource, { limit: "3", continue: page.metadata.continue });
    assert.ok(page.items.length <= 3);
    paged.push(...page.items);
  }
  assert.ok(whole.items.length >= 10);
  assert.deepEqual(paged.map(versionOf), whole.items.map(versionOf));
}

async function assertWatchesDeliver(resource: Resource): Promise<void> {
  const set = randomUUID();
  const labelSelector = `set=${set}`;
  const first = await create(spread, resource, set);
  await create(spread, configMaps);
  using watchList = await openWatch(pinned, resource, {
    labelSelector,
    sendInitialEvents: "true",
    resourceVersionMatch: "NotOlderThan",
    allowWatchBookmarks: "true",
  });
  const end = await until("the end of the initial events", () => watchList.events[1]);
  assert.equal(end.object.metadata.annotations?.["k8s.io/initial-events-end"], "true");

  const changed = await change(spread, resource, first);
  const second = await create(spread, resource, set);
  await spread.client.delete(resource, namespace, first.metadata.name);
  const resourceVersion = first.metadata.resourceVersion!;
  using watch = await openWatch(pinned, resource, { labelSelector, resourceVersion });

  const later = [`MODIFIED ${versionOf(changed)}`, `ADDED ${versionOf(second)}`];
  for (const [stream, wanted] of [
    [watchList, [`ADDED ${versionOf(first)}`, ...later]],
    [watch, later],
  ] as const) {
    const deletion = await until("the deletion", () =>
      stream.events.find(({ type }) => type === "DELETED"),
    );
    const changes = stream.events.filter(({ type }) => type === "ADDED" || type === "MODIFIED");
    assert.deepEqual(
      changes.map(({ type, object }) => `${type} ${versionOf(object)}`),
      wanted,
    );
    assert.deepEqual(deletion.object.metadata.annotations, changed.metadata.annotations);
  }
}

describe("two API servers on three members", { skip: missingTools("next") }, () => {
  before(async () => {
    const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-next-"))).path;
    const program = programNamed(process.env["QUOIN_COMPAT_SUBJECT"])!;
    members = (await createMembers(program, folder, 3)) as typeof members;
    for (const member of members) stack.use(member).start();
    for (const member of members) await member.ready();
    pinnedMember = members[1];
    spread = await startServer(members);
    pinned = await startServer([pinnedMember]);
    // A server reads from the store until it has filled its cache and learnt the members' version.
    await untilBothReadFromCache();
  });
  after(() => stack.disposeAsync());

  test("reads are current and come from the cache, with the watch at the leader", async () => {
    await pinnedMember.lead(members);
    await assertReadsFromCache(pinned, pinned);
    await assertBothReadFromCache();
  });

  test("reads are current and come from the cache, with the watch at a follower", async () => {
    await members[0].lead(members);
    await assertReadsFromCache(pinned, pinned);
    await assertBothReadFromCache();
  });

  test("patches that conflict in the store are all applied", assertConflictsResolve);

  test("no read falls back while the leadership is transferred", async () => {
    const counters = await Promise.all(
      [spread, pinned].map((it) => startCounting(it, podTemplates)),
    );
    await assertNoStaleReadDuring(async () => {
      for (const leader of members.toReversed()) {
        await leader.lead(members);
        await untilServed();
      }
    });
    for (const countSince of counters) {
      const count = await countSince();
      assert.ok(count(consistentReads, { fallback: "false" }) > 0);
      assert.equal(count(consistentReads, { fallback: "true" }), 0);
      assert.equal(count("apiserver_watch_cache_initializations_total"), 0);
    }
  });

  test("an open watch gets each change once while the leader is killed and restarted", async () => {
    const [leader] = members;
    await leader.lead(members);
    const set = randomUUID();
    const object = await create(pinned, podTemplates, set);
    const resourceVersion = object.metadata.resourceVersion!;
    using watch = await openWatch(pinned, podTemplates, {
      labelSelector: `set=${set}`,
      resourceVersion,
    });

    const changes = [await change(spread, podTemplates, object)];
    await leader.stop("SIGKILL");
    // A write that is lost with the leader fails, and might yet be applied.
    await members[2].lead(members);
    changes.push(await change(pinned, podTemplates, object));
    leader.start();
    await leader.ready();
    changes.push(await change(spread, podTemplates, object));

    await until("the last change", () => watch.events.length >= changes.length);
    assert.deepEqual(
      watch.events.map((event) => versionOf(event.object)),
      changes.map(versionOf),
    );
    await untilBothReadFromCache();
  });

  // Each member takes its turn, so the one that has the spread server's watch is killed too.
  test("no read is stale while a leader is killed, and reads return to the cache", async () => {
    for (const leader of members) {
      await leader.lead(members);
      await assertNoStaleReadDuring(async () => {
        await untilServed();
        await leader.stop("SIGKILL");
        await untilServed();
        leader.start();
        await leader.ready();
      });
      await untilBothReadFromCache();
      await assertBothReadFromCache();
    }
  });

  test("reads stay in the cache after a compaction", async () => {
    await compactPastWatches();
    await assertBothReadFromCache();
  });

  test("a cache whose watch cannot resume after a compaction is filled again", async () => {
    const countSince = await startCounting(pinned, podTemplates);
    await compactPastWatches();
    await pinnedMember.stop();
    const missed = await until("a write", () => create(spread, podTemplates));
    pinnedMember.start();
    await pinnedMember.ready();
    await untilBothReadFromCache();

    const cached = await listPage(pinned, podTemplates, { resourceVersion: "0" });
    assert.ok(versionsOf(cached.items).includes(versionOf(missed)));
    const count = await countSince();
    assert.ok(count("apiserver_watch_cache_initializations_total") > 0);
    assert.ok(count("etcd_requests_total", { operation: "listStream" }) > 0);
  });

  for (const resource of [podTemplates, events]) {
    test(`pages of ${resource.plural} show one state`, () => assertPagesAreOneState(resource));
    test(`a watch and a watch-list of ${resource.plural} get each change`, () =>
      assertWatchesDeliver(resource));
  }
});
