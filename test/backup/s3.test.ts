// The real SDK against a loopback server that answers as particular storages do.

import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeEach, type TestContext, test } from "node:test";
import { S3Client } from "@aws-sdk/client-s3";
import { until } from "../../rigs/until.ts";
import { storeObject } from "../../src/backup/archive/write.ts";
import { claimEpoch } from "../../src/backup/epochs/claim.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { offer } from "../../src/backup/storage/first-writer.ts";
import { defaultTiming, type Timing } from "../../src/backup/storage/remote/retry.ts";
import type { S3Options } from "../../src/backup/storage/s3/options.ts";
import { S3Destination } from "../../src/backup/storage/s3/s3.ts";
import type { Logger } from "../../src/ports/index.ts";
import { failsAs, listed, lockForAnHour, put } from "../compat/backup/contract.ts";
import { conditions, slowKeys, winnersOfRace } from "./racy-bucket.ts";

type Answer = readonly [status: number, body: string, headers?: object] | "lost" | "cut";

const refusal = (status: number, code: string, message = code, more = ""): Answer => [
  status,
  `<Error><Code>${code}</Code><Message>${message}</Message>${more}</Error>`,
];
const bytes = Buffer.from("x");

beforeEach(() => {
  for (const name in process.env) if (name.startsWith("AWS_")) delete process.env[name];
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: "id",
    AWS_SECRET_ACCESS_KEY: "secret",
    AWS_EC2_METADATA_DISABLED: "true",
  });
});

/** An empty bucket that takes every write, except where `answer` says otherwise. */
async function bucket(
  t: TestContext,
  answer: (request: IncomingMessage) => Answer | undefined,
  more: { timing?: Timing; logger?: Logger; path?: string; options?: Partial<S3Options> } = {},
): Promise<S3Destination> {
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      const status = request.method === "HEAD" || request.method === "GET" ? 404 : 200;
      const given = answer(request) ?? [status, "<Result><UploadId>u</UploadId></Result>"];
      if (given === "cut") request.socket.destroy();
      else if (given !== "lost")
        response.writeHead(given[0], { etag: '"e"', ...given[2] }).end(given[1]);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}${more.path ?? ""}`;
  return new S3Destination(
    { kind: "s3", bucket: "shelf", endpoint, ...more.options },
    t.signal,
    process.env,
    more.timing,
    more.logger,
  );
}

async function upload(destination: S3Destination, sizeBytes: number): Promise<void> {
  const writer = await destination.create("k", { sizeBytes });
  await writer.write(Buffer.alloc(sizeBytes));
  await writer.commit();
}

test("commit() completes an upload without the condition that Google Storage refuses", async (t) => {
  let isComplete = false;
  const google = await bucket(t, ({ method, url, headers }) => {
    if (headers["if-none-match"]) return refusal(400, "NotImplemented");
    isComplete ||= method === "POST" && /uploadId=/.test(url ?? "");
    return undefined;
  });
  await upload(google, 8 * 2 ** 20 + 1);
  assert.ok(isComplete);
});

test("the Job's signal retains no upload that has ended", async (t) => {
  const destination = await bucket(t, () => undefined);
  const listeners = (): number => getEventListeners(t.signal, "abort").length;
  const before = listeners();
  await upload(destination, 1);
  await (await destination.create("k", { sizeBytes: 1 })).abort();
  await until("the listeners to go", () => listeners() <= before, 5);
});

test("commit() fails when the write is not implemented without the condition either", async (t) => {
  const destination = await bucket(t, ({ method }) =>
    method === "PUT" ? refusal(501, "NotImplemented") : undefined,
  );
  await assert.rejects(upload(destination, 1), { code: "DestinationFailed" });
});

test("writeSmall() takes a write-once bucket's refusal as a taken key", async (t) => {
  for (const refused of [
    refusal(403, "RetentionPolicyNotMet"),
    refusal(409, "ObjectLockedByBucketPolicy"),
    refusal(400, "InvalidRequest", "Object is WORM protected and cannot be overwritten"),
    refusal(403, "AccessDenied"),
  ]) {
    let requests = 0;
    const answers = [refusal(404, "NoSuchKey"), refused, [200, "y"] as const];
    const destination = await bucket(t, () => answers[requests++]);
    await assert.rejects(destination.writeSmall("k", bytes), { code: "AlreadyExists" });
  }
});

test("read() says how to get an archived object back", async (t) => {
  const destination = await bucket(t, () => refusal(403, "InvalidObjectState"));
  const first = destination.read("k")[Symbol.asyncIterator]().next();
  await assert.rejects(first, { code: "ArtifactArchived", message: /restore-object/ });
});

test("a missing region is named, with the one that the server expects", async (t) => {
  const refused = refusal(400, "AuthorizationHeaderMalformed", "", "<Region>north</Region>");
  await assert.rejects(upload(await bucket(t, () => refused), 1), {
    code: "InvalidConfig",
    message: /us-east-1.*no region.*s3[.-]region .*north/,
  });
});

test("a request is sent again although its lost answer outlasted the time for retries", async (t) => {
  const destination = await bucket(t, () => "lost", { timing: { idleMs: 20, retryMs: 1 } });
  // Counted in the client: a slow server may not have read a request before it times out.
  const send = t.mock.method(S3Client.prototype, "send");
  await assert.rejects(destination.readSmall("k", 1), { message: /TimeoutError/ });
  assert.equal(send.mock.callCount(), 2);
});

test("credentials that end with a newline are sent without it", async (t) => {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: "id\n", AWS_SESSION_TOKEN: "token\r\n" });
  let sent = "";
  const destination = await bucket(t, ({ headers }) => {
    sent = `${headers.authorization} ${headers["x-amz-security-token"]}`;
    return undefined;
  });
  await destination.writeSmall("k", bytes);
  assert.match(sent, /Credential=id\/.* token$/);
});

test("an answer that is no whole listing is an error, and never an empty storage", async (t) => {
  const page = (more: string) => `<ListBucketResult><Prefix>a/</Prefix>${more}</ListBucketResult>`;
  let body = "";
  const destination = await bucket(t, () => [200, body]);
  for (body of [
    "<html><p>Hi</p></html>",
    page("<Name>other</Name>"),
    page("<Name>shelf</Name><IsTruncated>true</IsTruncated>"),
  ]) {
    await assert.rejects(Array.fromAsync(destination.list("a/")), /listing of a\//);
    await assert.rejects(Array.fromAsync(destination.listHidden("a/")), /listing of a\//);
    await assert.rejects(destination.folders("a/"), /listing of a\//);
  }
  body = page("<Name>shelf</Name>");
  assert.deepEqual(await Array.fromAsync(destination.list("a/")), []);
});

test("folders() is denied to credentials for another prefix", async (t) => {
  const destination = await bucket(t, () => refusal(403, "AccessDenied"));
  await assert.rejects(destination.folders(""), { code: "AccessDenied" });
});

test("an endpoint may have a path of its own, even with the bucket's name", async (t) => {
  const empty = "<ListBucketResult><Name>shelf</Name><Prefix>a/</Prefix></ListBucketResult>";
  const answer = ({ url }: IncomingMessage): Answer | undefined =>
    url?.startsWith("/s3/shelf/shelf/?") ? [200, empty] : undefined;
  assert.deepEqual(await listed(await bucket(t, answer, { path: "/s3/shelf" }), "a/"), []);
});

test("a listing that is taken as a request for an object names the endpoint", async (t) => {
  const destination = await bucket(t, ({ url = "" }) => {
    const [, query] = /[?&](versions|uploads)/.exec(url) ?? [];
    if (query === undefined) return refusal(404, "NoSuchKey");
    return refusal(400, "InvalidRequest", `A key has no ?${query} sub-resource`);
  });
  const isNamed = failsAs("InvalidConfig", /without a bucket's name/);
  await assert.rejects(listed(destination, "a/"), isNamed);
  await assert.rejects(Array.fromAsync(destination.listHidden("a/")), isNamed);
  await assert.rejects(destination.sweep("a/", 1), isNamed);
});

/** Keeps one object, with its metadata and no other header. `onPut` may answer in its place. */
function oneObject(onPut: (wasStored: boolean) => Answer | undefined = () => undefined) {
  const state = {
    headers: undefined as object | undefined,
    answer({ method, headers }: IncomingMessage): Answer | undefined {
      if (method === "DELETE") state.headers = undefined;
      if (method !== "PUT")
        return state.headers ? [200, "x", state.headers] : refusal(404, "NoSuchKey");
      const wasStored = state.headers !== undefined;
      state.headers ??= { "x-amz-meta-quoin-upload": headers["x-amz-meta-quoin-upload"] ?? "" };
      return onPut(wasStored);
    },
  };
  return state;
}

test("an object that did not get its KMS key or its lock does not stay", async (t) => {
  const noLocks = refusal(400, "InvalidRequest", "Bucket is missing ObjectLockConfiguration");
  for (const [options, lock, onPut, advice] of [
    [{ kmsKeyID: "key" }, undefined, undefined, /SSE-KMS.*kmsKeyID/],
    [{}, lockForAnHour(), undefined, /shows no lock/],
    [{}, lockForAnHour(), noLocks, /turn on Object Lock/],
  ] as const) {
    const stored = oneObject(() => onPut);
    const destination = await bucket(t, stored.answer, { options });
    await assert.rejects(put(destination, "k", bytes, lock), failsAs("InvalidConfig", advice));
    assert.equal(stored.headers, undefined);
    await assert.rejects(
      (await bucket(t, stored.answer, { options })).writeSmall("k", bytes, lock),
      failsAs("InvalidConfig", advice),
    );
    assert.equal(stored.headers, undefined);
  }
});

test("a write-once bucket: a write whose answer was lost is done, and a deletion is refused", async (t) => {
  const locked = refusal(409, "ObjectLockedByBucketPolicy");
  for (const isSmall of [true, false]) {
    const stored = oneObject((wasStored) => (wasStored ? locked : "cut"));
    const destination = await bucket(t, (it) =>
      it.method === "DELETE" ? locked : stored.answer(it),
    );
    await (isSmall ? destination.writeSmall("k", bytes) : put(destination, "k", bytes));
    await assert.rejects(destination.delete("k"), { code: "ObjectLocked" });
    assert.equal(String(await destination.readSmall("k", 1)), "x");
  }
});

test("a deletion warns once if it may not see the holds of a bucket with versions", async (t) => {
  for (const [hold, count] of [
    [refusal(403, "AccessDenied"), 1],
    [refusal(404, "NoSuchObjectLockConfiguration"), 0],
  ] as const) {
    const warnings: string[] = [];
    const logger = { warn: (text: string) => void warnings.push(text) } as unknown as Logger;
    const answer = ({ url }: IncomingMessage): Answer =>
      url?.includes("legal-hold") ? hold : [200, "", { "x-amz-version-id": "1" }];
    const destination = await bucket(t, answer, { logger });
    for (const key of ["a", "b"]) await destination.delete(key);
    assert.equal(warnings.filter((it) => it.includes("cannot see legal holds")).length, count);
  }
});

test("a server's lack of conditional writes is remembered, for each kind of request", async (t) => {
  let lacks = "POST";
  let refusals = 0;
  let accepted = 0;
  const destination = await bucket(t, ({ method, headers }) => {
    if (!headers["if-none-match"]) return undefined;
    if (method !== lacks) return void accepted++;
    refusals++;
    return refusal(501, "NotImplemented");
  });
  for (const size of [8 * 2 ** 20 + 1, 8 * 2 ** 20 + 1, 1]) await upload(destination, size);
  assert.deepEqual([refusals, accepted], [1, 1]);
  lacks = "PUT";
  for (const key of ["a", "b"]) {
    await upload(destination, 1);
    await destination.writeSmall(key, bytes);
  }
  assert.equal(refusals, 2);
});

test("a 501 that the condition did not cause leaves the condition on", async (t) => {
  let condition: string | undefined;
  let answer: Answer | undefined = refusal(501, "NotImplemented");
  const destination = await bucket(t, ({ method, headers }) => {
    condition = headers["if-none-match"];
    return method === "PUT" ? answer : undefined;
  });
  await assert.rejects(upload(destination, 1));
  answer = undefined;
  await upload(destination, 1);
  assert.equal(condition, "*");
});

for (const condition of conditions) {
  test(`two claims of an epoch have one winner if a write's condition is ${condition}`, async () => {
    const claimant = { openDestination, claimEpoch };
    for (const slowKey of Object.values(slowKeys))
      assert.equal(await winnersOfRace(condition, slowKey, claimant, claimant), 1, `${slowKey}`);
  });
}

/** Lists what was written, and denies a read. So does a policy that allows listings only below a prefix. */
function listingBucket(requests: string[]): (request: IncomingMessage) => Answer | undefined {
  const keys: string[] = [];
  return ({ method, url = "", headers }) => {
    const key = url.replace(/^\/shelf\/|\?.*/g, "");
    const name = key.replace(/-[0-9a-f]{64}$/, "");
    requests.push(key ? `${method} ${name} ${headers["if-none-match"] ?? ""}`.trim() : "LIST");
    if (method === "PUT") return void keys.push(key);
    if (key) return refusal(403, "AccessDenied");
    const rows = keys.map((it) => `<Contents><Key>${it}</Key></Contents>`);
    return [200, `<ListBucketResult>${rows.join("")}</ListBucketResult>`];
  };
}

// A switchover makes two offers while the cluster takes no writes.
test("an offer without a rival takes seven requests, deletes nothing, and ends with a condition", async (t) => {
  const requests: string[] = [];
  await offer(await bucket(t, listingBucket(requests)), "k", bytes);
  const votes = ["PUT k.vote-1 *", "LIST", "PUT k.vote-2 *", "LIST"];
  assert.deepEqual(requests, ["GET k", ...votes, "GET k", "PUT k *"]);
});

test("a signal ends a voter's pause", async () => {
  const stop = new AbortController();
  const destination = new S3Destination({ kind: "s3", bucket: "shelf" }, stop.signal, process.env);
  const pausing = destination.voting.pause(3_600_000);
  stop.abort();
  await assert.rejects(pausing, { code: "Interrupted" });
});

test("a write is repeated if a rival's deletion has removed its folder meanwhile", async (t) => {
  let puts = 0;
  const destination = await bucket(t, ({ method }) => {
    if (method !== "PUT") return refusal(404, "NoSuchKey");
    return ++puts === 1 ? refusal(409, "ExistingObjectIsDirectory") : undefined;
  });
  await destination.writeSmall("a/k", bytes);
  assert.equal(puts, 2);
});

test("commit() looks at the key again, because a server may ignore the condition", async (t) => {
  const stored = oneObject();
  const destination = await bucket(t, stored.answer);
  const slow = await destination.create("k", { sizeBytes: 1 });
  await put(destination, "k", bytes);
  await assert.rejects(slow.commit(), { code: "AlreadyExists" });
});

test("a refused condition is an error, and no taken key, if the key has no object", async (t) => {
  const destination = await bucket(t, ({ method }) =>
    method === "PUT" ? refusal(412, "PreconditionFailed") : refusal(404, "NoSuchKey"),
  );
  const isNamed = failsAs("DestinationFailed", /refused If-None-Match/);
  await assert.rejects(put(destination, "k", bytes), isNamed);
  await assert.rejects(offer(destination, "k", bytes), isNamed);
});

test("a lock that the upload has lost is added, and a shorter or weaker one is an error", async (t) => {
  const lock = lockForAnHour("Compliance");
  const lockHeaders = (mode: string, until: string): object => ({
    "x-amz-object-lock-mode": mode,
    "x-amz-object-lock-retain-until-date": until,
  });
  const shorter = lockHeaders("COMPLIANCE", new Date().toISOString());
  const weaker = lockHeaders("GOVERNANCE", lock.until);
  for (const byDefault of [{}, shorter, weaker]) {
    for (const mayLock of [true, false]) {
      let shown = byDefault;
      const destination = await bucket(t, ({ method, url = "" }) => {
        if (method === "HEAD") return [200, "", { "x-amz-version-id": "v", ...shown }];
        if (method !== "PUT" || !url.includes("retention")) return undefined;
        if (!mayLock) return refusal(403, "AccessDenied");
        shown = lockHeaders("COMPLIANCE", lock.until);
        return undefined;
      });
      const storing = storeObject(destination, "k", 1, [bytes], lock);
      if (mayLock) await storing;
      else await assert.rejects(storing, failsAs("InvalidConfig", /s3:PutObjectRetention/));
    }
  }
});

test("a snapshot gets the storage class, and a segment does not", async (t) => {
  const classes: unknown[] = [];
  const destination = await bucket(
    t,
    ({ method, headers }) =>
      void (method === "PUT" && classes.push(headers["x-amz-storage-class"])),
    { options: { storageClass: "GLACIER_IR" } },
  );
  await upload(destination, 1);
  await storeObject(destination, "segment", 1, [bytes]);
  assert.deepEqual(classes, ["GLACIER_IR", undefined]);
});

test("a listing of versions ends with its range, also among delete markers", async (t) => {
  const old = "<Version><Key>a/1</Key><VersionId>v</VersionId><IsLatest>false</IsLatest></Version>";
  const page = (key: string, rows = ""): Answer => [
    200,
    `<ListVersionsResult><Name>shelf</Name><Prefix>a/</Prefix><IsTruncated>true</IsTruncated><NextKeyMarker>${key}</NextKeyMarker>` +
      `${rows}<DeleteMarker><Key>${key}</Key></DeleteMarker></ListVersionsResult>`,
  ];
  const pages = [page("a/0"), page("opaque"), page("a/2", old), page("a/archive/1")];
  const destination = await bucket(t, () => pages.shift() ?? refusal(403, "AccessDenied"));
  const hidden = destination.listHidden("a/", { before: "a/archive/" });
  assert.deepEqual(await Array.fromAsync(hidden, ({ key }) => key), ["a/1"]);
});

test("retries store no further locked object until the lock may be read", async (t) => {
  for (const [missing, message] of [
    ["s3:GetObjectRetention", /Allow s3:GetObjectRetention/],
    ["s3:GetObject", /HTTP 403/],
  ] as const) {
    const lock = lockForAnHour("Compliance");
    const changes: string[] = [];
    let isAllowed = false;
    const destination = await bucket(t, ({ method = "", url = "" }) => {
      if (method === "PUT" || method === "DELETE")
        return void changes.push(method + url.split("?")[0]);
      if (isAllowed) return [200, "", { "x-amz-object-lock-retain-until-date": lock.until }];
      return method === "HEAD" && missing !== "s3:GetObject"
        ? [200, ""]
        : refusal(403, "AccessDenied");
    });
    const isDenied = failsAs("AccessDenied", message);
    for (const key of ["1", "2"])
      await assert.rejects(storeObject(destination, key, 1, [bytes], lock), isDenied);
    await assert.rejects(destination.writeSmall("3", bytes, lock), isDenied);
    isAllowed = true;
    await storeObject(destination, "4", 1, [bytes], lock);
    assert.deepEqual(changes, ["PUT/shelf/1", "PUT/shelf/4"]);
  }
});

test("a storage that cannot answer for a lock gets no further locked object", async (t) => {
  const lock = lockForAnHour("Compliance");
  const puts: string[] = [];
  let status = 0;
  const answer = ({ method, url = "" }: IncomingMessage): Answer | undefined => {
    const key = url.split(/[/?]/)[2] ?? "";
    if (method === "PUT") return void puts.push(key);
    if (key !== "last") return [status, ""];
    return [200, "", { "x-amz-object-lock-retain-until-date": lock.until }];
  };
  const destination = await bucket(t, answer, { timing: { ...defaultTiming, retryMs: 0 } });
  for (status of [503, 403, 503, 403])
    await assert.rejects(storeObject(destination, `${puts.length}`, 1, [bytes], lock));
  // The earlier object is gone.
  status = 404;
  await storeObject(destination, "last", 1, [bytes], lock);
  assert.deepEqual(puts, ["0", "last"]);
});

test("a server that ignores the KMS key gets one locked object an hour", async (t) => {
  const lock = lockForAnHour("Compliance");
  let puts = 0;
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const answer = ({ method }: IncomingMessage): Answer => {
    if (method === "PUT") puts++;
    return [200, "", { "x-amz-object-lock-retain-until-date": lock.until }];
  };
  const destination = await bucket(t, answer, { options: { kmsKeyID: "key" } });
  for (nowMs of [0, 10_000, 3_599_000, 3_600_000, 3_610_000]) {
    const writing = storeObject(destination, `${nowMs}`, 1, [bytes], lock);
    await assert.rejects(writing, failsAs("InvalidConfig", /did not encrypt/));
  }
  assert.equal(puts, 2);
});
