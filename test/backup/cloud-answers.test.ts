// Answers of Google and Azure that their emulators cannot give, from a fake on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { writeText } from "../../rigs/tls/certificates.ts";
import { storeObject } from "../../src/backup/archive/write.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { retries } from "../../src/backup/storage/remote/retry.ts";
import { failsAs, listed, lockForAnHour, put } from "../compat/backup/contract.ts";

type Answer = (response: ServerResponse, request: IncomingMessage, body: string) => void;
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
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString();
    const isToken = request.url?.startsWith("/computeMetadata/");
    (isToken
      ? json({ access_token: "fake", expires_in: 3600 })
      : (answers.shift() ?? raw(418, {})))(response, request, body);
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
    ["gcs", json({}), json({ error: { message: "Object is under active Temporary hold" } }, 403)],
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
    await assert.rejects(listed(destination, ""), {
      code: "InvalidConfig",
      message: /is no listing/,
    });
  }
});

test("folders() goes on over pages, and fails like a listing", async (t) => {
  const blobs = (names: string[], next = ""): Answer => {
    const rows = names.map((it) => `<BlobPrefix><Name>${it}</Name></BlobPrefix>`).join("");
    const xml = `<EnumerationResults ContainerName="c"><Blobs>${rows}</Blobs><NextMarker>${next}</NextMarker></EnumerationResults>`;
    return raw(200, { "content-type": "application/xml" }, xml);
  };
  const prefixes = (names: string[], nextPageToken = ""): Answer =>
    objects([], { prefixes: names, nextPageToken });
  for (const [kind, page] of [
    ["gcs", prefixes],
    ["azure", blobs],
  ] as const) {
    const pages = [page(["b/"], "2"), page([], "3"), page(["a/", "b/"])];
    const failures = [raw(403, {}), raw(200, { "content-type": "text/html" }, "<p/>")];
    const destination = await scripted(t, kind, ...pages, ...failures);
    assert.deepEqual(await destination.folders(""), ["a/", "b/"]);
    await assert.rejects(destination.folders(""), { code: "AccessDenied" });
    await assert.rejects(destination.folders(""), failsAs("InvalidConfig", /is no listing/));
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

const cut: Answer = (response) => response.destroy();
const noBlobs = raw(
  200,
  { "content-type": "application/xml" },
  '<EnumerationResults ContainerName="c"><Blobs/></EnumerationResults>',
);
/** The upload's address has a port where nothing listens, because the endpoint's must be used. */
const begun = raw(200, { location: "http://127.0.0.1:1/upload?upload_id=u" });

test("gcs: an upload sets its lock, and is found to be done after a lost answer", async (t) => {
  for (const [mode, wanted] of [
    ["Governance", "Unlocked"],
    ["Compliance", "Locked"],
  ] as const) {
    const lock = lockForAnHour(mode);
    let resource: { retention?: object } = {};
    const begin: Answer = (response, request, body) => {
      resource = JSON.parse(body);
      begun(response, request, body);
    };
    const stat: Answer = (...request) => json(resource)(...request);
    const answers = [json({}, 404), objects([]), begin, cut, json({}, 412), stat, stat];
    await put(await scripted(t, "gcs", ...answers), "k", Buffer.from("x"), lock);
    assert.deepEqual(resource.retention, { mode: wanted, retainUntilTime: lock.until });
  }
});

test("azure: an upload sets its lock, and is found to be done after a lost answer", async (t) => {
  const modeHeader = "x-ms-immutability-policy-mode";
  // The service's headers have the modes in lower case.
  for (const [mode, wanted] of [
    ["Governance", "unlocked"],
    ["Compliance", "locked"],
  ] as const) {
    const lock = lockForAnHour(mode);
    const stored: Record<string, string> = {};
    const commit: Answer = (response, { headers }) => {
      for (const name in headers)
        if (/^x-ms-(meta|immut)/.test(name)) stored[name] = `${headers[name]}`;
      stored[modeHeader] = "unlocked";
      response.destroy();
    };
    const refused = raw(409, { "x-ms-error-code": "BlobImmutableDueToPolicy" });
    const stat = raw(200, stored);
    const setPolicy: Answer = (response, { headers }) => {
      stored[modeHeader] = `${headers[modeHeader]}`;
      response.end();
    };
    const answers = [
      raw(404, {}),
      noBlobs,
      raw(201, {}),
      commit,
      refused,
      stat,
      stat,
      stat,
      setPolicy,
    ];
    await put(await scripted(t, "azure", ...answers), "k", Buffer.from("x"), lock);
    assert.equal(stored[modeHeader], wanted);
    assert.equal(
      Date.parse(stored["x-ms-immutability-policy-until-date"] ?? ""),
      Date.parse(lock.until),
    );
  }
});

test("gcs: an upload that the service has discarded can be run again", async (t) => {
  const answers = [json({}, 404), objects([]), begun, json({}, 410), json({}, 404)];
  await assert.rejects(put(await scripted(t, "gcs", ...answers), "k", Buffer.from("x")), {
    code: "DestinationFailed",
    transient: true,
  });
});

test("a listing that is taken as a request for an object names the endpoint", async (t) => {
  for (const [kind, answer] of [
    [
      "gcs",
      raw(404, { "content-type": "application/xml" }, "<Error><Code>NoSuchKey</Code></Error>"),
    ],
    ["azure", raw(400, { "x-ms-error-code": "InvalidUri" })],
    ["azure", raw(404, { "x-ms-error-code": "BlobNotFound" })],
  ] as const) {
    const isNamed = failsAs("InvalidConfig", /endpoint .*bucket .*container/);
    await assert.rejects(listed(await scripted(t, kind, answer), ""), isNamed);
  }
});

test("azure: another refusal of a listing is quoted, and not blamed on the endpoint", async (t) => {
  for (const name of ["AccountRequiresHttps", "InvalidAuthenticationInfo", "InvalidHeaderValue"]) {
    const destination = await scripted(t, "azure", raw(400, { "x-ms-error-code": name }));
    await assert.rejects(listed(destination, ""), { message: new RegExp(name) });
  }
});

test("a listing that breaks off is asked for again", async (t) => {
  const broken: Answer = (response) =>
    response.writeHead(200, { "content-length": "9" }).write("<", () => response.socket?.end());
  assert.deepEqual(await listed(await scripted(t, "gcs", broken, objects([])), ""), []);
  assert.deepEqual(await listed(await scripted(t, "azure", broken, noBlobs), ""), []);
});

test("azure: a listing without its end is no last page, even if HTTP shows no break", async (t) => {
  const xml = '<EnumerationResults ContainerName="c"><Blobs></Blobs>';
  const unfinished = raw(200, { "content-type": "application/xml" }, xml);
  await assert.rejects(listed(await scripted(t, "azure", unfinished), ""), /is no listing/);
});

test("a refusal without a text is named by its status", async (t) => {
  for (const kind of ["gcs", "azure"] as const) {
    await assert.rejects(listed(await scripted(t, kind), ""), { message: /HTTP 418/ });
  }
});

test("azure: a deletion is found to be done after a lost answer, unless the blob is another", async (t) => {
  const answers = [raw(200, { etag: "1" }), cut, raw(412, {})];
  await (await scripted(t, "azure", ...answers, raw(404, {}), noBlobs)).delete("k");
  const replaced = await scripted(t, "azure", ...answers, raw(200, { etag: "2" }));
  await assert.rejects(replaced.delete("k"), { code: "HashMismatch" });
});

test("gcs: a bucket's name does not turn a missing permission into a hold", async (t) => {
  const message = "Permission denied on resource 'projects/_/buckets/legal-hold'";
  const destination = await scripted(t, "gcs", json({ error: { message } }, 403));
  await assert.rejects(listed(destination, ""), { code: "AccessDenied" });
});

test("gcs: a request for a token that times out is sent again", async (t) => {
  const late = AbortSignal.abort(new DOMException("late", "TimeoutError"));
  t.mock.method(AbortSignal, "timeout", () => late, { times: 1 });
  assert.deepEqual(await listed(await scripted(t, "gcs", objects([])), ""), []);
});

test("gcs: an external account exchanges its token through the proxy", async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-gcs-"));
  const proxy = createServer(async (request, response) => {
    const body = await text(request);
    const answer = body.includes("subject_token=of-the-pod")
      ? json({ access_token: "exchanged", expires_in: 3600 })
      : request.headers.authorization === "Bearer exchanged"
        ? objects([{ name: "k" }])
        : raw(403, {});
    answer(response, request, body);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const endpoint = "http://127.0.0.1:1";
  const account = {
    type: "external_account",
    audience: "pool",
    subject_token_type: "urn:ietf:params:oauth:token-type:jwt",
    token_url: `${endpoint}/token`,
    credential_source: { file: writeText(folder.path, "token", "of-the-pod") },
  };
  const destination = await openDestination({ kind: "gcs", endpoint, bucket: "b" }, t.signal, {
    GOOGLE_CREDENTIALS: JSON.stringify(account),
    HTTP_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  });
  t.after(() => destination.close());
  assert.deepEqual(await listed(destination, ""), ["k"]);

  await t.test("the token's time limit does not apply to the storage", async (t) => {
    t.mock.method(AbortSignal, "timeout", () => assert.fail("the request got a time limit"));
    assert.deepEqual(await listed(destination, ""), ["k"]);
  });
});

test("malformed credentials are named", async () => {
  const endpoint = "https://127.0.0.1:1";
  const azure = { kind: "azure", endpoint, storageAccount: "fake", container: "c" } as const;
  const principal = {
    AZURE_AUTHORITY_HOST: endpoint,
    AZURE_TENANT_ID: "tenant",
    AZURE_CLIENT_ID: "id",
    AZURE_CLIENT_SECRET: "fake",
  };
  for (const [options, env, message] of [
    [azure, { ...principal, AZURE_TENANT_ID: "{tenant}" }, /AZURE_TENANT_ID/],
    [azure, { ...principal, AZURE_AUTHORITY_HOST: "127.0.0.1:1" }, /AZURE_AUTHORITY_HOST/],
    [
      { kind: "gcs", endpoint, bucket: "b" },
      { GOOGLE_CREDENTIALS: '{"type":"external_account"}' },
      /"external_account"/,
    ],
  ] as const) {
    await assert.rejects(
      openDestination(options, undefined, env),
      failsAs("InvalidConfig", message),
    );
  }
});

test("a proxy's refusal is named, and not retried", async (t) => {
  const proxy = createServer((request, response) =>
    json({ access_token: "fake", expires_in: 3600 })(response, request, ""),
  );
  let tunnels = 0;
  proxy.on("connect", (_, socket) => {
    tunnels++;
    socket.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close());
  const host = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const endpoint = `https://${host}`;
  const env = {
    GCE_METADATA_HOST: host,
    AZURE_STORAGE_SAS_TOKEN: "sig=fake",
    HTTPS_PROXY: `me:hidden@${host}`,
  };
  for (const options of [
    { kind: "gcs", endpoint, bucket: "b", gkeEnvironment: true },
    { kind: "azure", endpoint, storageAccount: "fake", container: "c" },
  ] as const) {
    const destination = await openDestination(options, t.signal, env);
    t.after(() => destination.close());
    await assert.rejects(
      listed(destination, ""),
      failsAs("DestinationUnreachable", /^(?!.*hidden).*HTTPS_PROXY/),
    );
  }
  assert.equal(tunnels, 2);
});

const blobPage = (...rows: string[]): Answer =>
  raw(
    200,
    { "content-type": "application/xml" },
    `<EnumerationResults ContainerName="c"><Blobs>${rows.join("\n")}</Blobs></EnumerationResults>`,
  );
const blobRow = (name: string, properties = ""): string =>
  `<Blob>\n${name}<Properties><Last-Modified>${future.toUTCString()}</Last-Modified>${properties}</Properties></Blob>`;

test("azure: the folders of a hierarchical namespace are no objects", async (t) => {
  const folder = blobRow("<Name>a/archive</Name>", "<ResourceType>directory</ResourceType>");
  const file = blobRow("<Name>a/k</Name>", "<ResourceType>file</ResourceType>");
  const deleted = folder.replace("</Name>", "</Name><Deleted>true</Deleted>");
  const destination = await scripted(t, "azure", blobPage(folder, file), blobPage(deleted));
  assert.deepEqual(await listed(destination, "a/"), ["a/k"]);
  assert.deepEqual(await Array.fromAsync(destination.listHidden("a/")), []);
});

test("azure: a listing has each blob's name, size and time, or fails", async (t) => {
  const rows = [
    blobRow(
      "<Name>a&amp;lt;&lt;Blob&gt; 100%&#233;&#xE9;é</Name>",
      "<Content-Length>7</Content-Length>",
    ),
    blobRow('<Name Encoded="true">b%EF%BF%BF</Name>'),
  ];
  const modifiedMs = future.getTime();
  assert.deepEqual(
    await Array.fromAsync((await scripted(t, "azure", blobPage(...rows))).list("")),
    [
      { key: "a&lt;<Blob> 100%ééé", sizeBytes: 7, modifiedMs },
      { key: "b\uffff", sizeBytes: 0, modifiedMs },
    ],
  );
  for (const row of [blobRow(""), blobRow("<Name>k</Name>").replace("<Blob>", '<Blob new="1">')]) {
    const destination = await scripted(t, "azure", blobPage(row));
    await assert.rejects(listed(destination, ""), failsAs("InvalidConfig", /is no listing/));
  }
});

test("azure: retries store no further locked blob until its policy may be locked", async (t) => {
  const lock = lockForAnHour("Compliance");
  const stat = raw(200, { "x-ms-immutability-policy-until-date": future.toUTCString() });
  const store = [raw(201, {}), raw(201, {})];
  const denied = [stat, stat, raw(403, { "x-ms-error-code": "AuthorizationPermissionMismatch" })];
  const allowed = [stat, stat, raw(200, {})];
  const answers = [store, denied, denied, allowed, store, allowed].flat();
  const destination = await scripted(t, "azure", ...answers);
  const write = (key: string) => storeObject(destination, key, 1, [Buffer.from("x")], lock);
  for (const key of ["1", "2"]) await assert.rejects(write(key), failsAs("AccessDenied", /lock 1/));
  await write("3");
});

test("missing credentials name a Secret only in a pod", async () => {
  const endpoint = "http://127.0.0.1:1";
  for (const [options, variable] of [
    [{ kind: "gcs", endpoint, bucket: "b" }, "GOOGLE_APPLICATION_CREDENTIALS"],
    [{ kind: "azure", endpoint, storageAccount: "fake", container: "c" }, "AZURE_STORAGE_KEY"],
  ] as const) {
    const onHost = new RegExp(`^(?!.*Secret).*${variable}`);
    await assert.rejects(openDestination(options, undefined, {}), failsAs("InvalidConfig", onHost));
    await assert.rejects(
      openDestination(options, undefined, { KUBERNETES_SERVICE_HOST: "127.0.0.1" }),
      failsAs("InvalidConfig", /credentialsSecretRef/),
    );
  }
});

test("in a pod, a token service that gives no answer is blamed on network policies", async (t) => {
  const server = createServer((request) => request.socket.destroy());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  t.mock.property(process, "env", { ...process.env, KUBERNETES_SERVICE_HOST: "127.0.0.1" });
  const stop = new AbortController();
  const options = {
    kind: "gcs",
    endpoint: `http://${host}`,
    bucket: "b",
    gkeEnvironment: true,
  } as const;
  const destination = await openDestination(options, stop.signal, { GCE_METADATA_HOST: host });
  t.after(() => destination.close());
  // The last attempt would come after a minute, with the same error as the first.
  let failure: unknown;
  const onRetry = (error: unknown): void => {
    failure = error;
    stop.abort();
  };
  retries.subscribe(onRetry);
  t.after(() => retries.unsubscribe(onRetry));
  await assert.rejects(listed(destination, ""), { code: "Interrupted" });
  assert.match(String(failure), /get a token.*network policy.*networkPolicy\.storage/);
});
