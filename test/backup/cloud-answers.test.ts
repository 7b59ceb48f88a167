// Answers of Google and Azure that their emulators cannot give, from a fake on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { get, listed } from "../compat/backup/contract.ts";

type Answer = (response: ServerResponse) => void;
const raw =
  (status: number, headers: Record<string, string>, body = ""): Answer =>
  (response) =>
    response.writeHead(status, headers).end(body);
const json = (body: object, status = 200): Answer =>
  raw(status, { "content-type": "application/json" }, JSON.stringify(body));
const objects = (items: object[], more = {}): Answer =>
  json({ kind: "storage#objects", items, ...more });
const future = new Date("2999-01-01");

/** Gives the answers in order. A further request is refused. */
async function scripted(t: TestContext, kind: "gcs" | "azure", ...answers: Answer[]) {
  const server = createServer((request, response) => {
    const isToken = request.url?.startsWith("/computeMetadata/");
    (isToken
      ? json({ access_token: "fake", expires_in: 3600 })
      : (answers.shift() ?? raw(418, {})))(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoint = `http://${host}`;
  const destination = await openDestination(
    kind === "gcs"
      ? { kind, endpoint, bucket: "b", gkeEnvironment: true }
      : { kind, endpoint, storageAccount: "fake", container: "c" },
    undefined,
    { GCE_METADATA_HOST: host, AZURE_STORAGE_SAS_TOKEN: "sig=fake" },
  );
  t.after(() => {
    destination.close();
    server.close();
  });
  return destination;
}

test("an object under a hold or a lock is not deleted", async (t) => {
  for (const [kind, ...answers] of [
    ["gcs", json({ temporaryHold: true })],
    ["gcs", json({ eventBasedHold: true })],
    ["gcs", json({ retentionExpirationTime: future })],
    ["gcs", json({ retention: { retainUntilTime: future } })],
    ["azure", raw(200, { "x-ms-legal-hold": "true" })],
    ["azure", raw(200, { "x-ms-immutability-policy-until-date": future.toUTCString() })],
    ["azure", raw(200, { etag: "1" }), raw(409, { "x-ms-error-code": "BlobImmutableDueToPolicy" })],
  ] as const) {
    await assert.rejects((await scripted(t, kind, ...answers)).delete("k"), {
      code: "ObjectLocked",
    });
  }
});

test("a listing goes on after a busy server and an empty page", async (t) => {
  const pages = [raw(503, {}), objects([], { nextPageToken: "2" }), objects([{ name: "k" }])];
  assert.deepEqual(await listed(await scripted(t, "gcs", ...pages), ""), ["k"]);
});

test("another server's page is no empty listing", async (t) => {
  for (const kind of ["gcs", "azure"] as const) {
    const destination = await scripted(t, kind, raw(200, { "content-type": "text/html" }, "<p/>"));
    await assert.rejects(listed(destination, ""), { code: "DestinationFailed" });
  }
});

test("hidden objects are the deleted keys, with a version if that can be read", async (t) => {
  const old = (name: string, generation: string) => ({ name, generation, timeDeleted: future });
  const blob = (name: string, more: string): string =>
    `<Blob><Name>${name}</Name>${more}<Properties><Last-Modified>${future.toUTCString()}</Last-Modified></Properties></Blob>`;
  const version = (name: string, id: string, more = ""): string =>
    blob(name, `<VersionId>${id}</VersionId>${more}`);
  const blobs = [
    version("a", "1"),
    version("a", "2"),
    version("b", "1"),
    version("b", "2", "<IsCurrentVersion>true</IsCurrentVersion>"),
    blob("c", "<Deleted>true</Deleted>"),
  ];
  const xml = `<EnumerationResults ContainerName="c"><Blobs>${blobs.join("")}</Blobs></EnumerationResults>`;
  for (const [kind, ...answers] of [
    [
      "gcs",
      objects([{ name: "c", softDeleteTime: future }]),
      objects([old("a", "1"), old("a", "2"), old("b", "1"), { name: "b" }]),
    ],
    ["azure", raw(200, { "content-type": "application/xml" }, xml)],
  ] as const) {
    const hidden = (await scripted(t, kind, ...answers)).listHidden("");
    assert.deepEqual(await Array.fromAsync(hidden, (it) => `${it.key} ${it.version}`), [
      "a 2",
      "c undefined",
    ]);
  }
});

test("a broken read is resumed", async (t) => {
  const tags = { etag: "1", "x-goog-generation": "1" };
  const broken: Answer = (response) =>
    response
      .writeHead(200, { ...tags, "content-length": "4" })
      .write("ab", () => response.socket?.end());
  const rest = raw(206, { ...tags, "content-length": "2", "content-range": "bytes 2-3/4" }, "cd");
  for (const kind of ["gcs", "azure"] as const) {
    assert.equal(String(await get(await scripted(t, kind, broken, rest), "k")), "abcd");
  }
});
