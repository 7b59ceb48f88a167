// The real SDK against a loopback server that answers as particular storages do.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeEach, type TestContext, test } from "node:test";
import { S3Client } from "@aws-sdk/client-s3";
import type { Timing } from "../../src/backup/storage/remote/retry.ts";
import { S3Destination } from "../../src/backup/storage/s3/s3.ts";

type Answer = readonly [status: number, body: string] | "lost";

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
  timing?: Timing,
): Promise<S3Destination> {
  const server = createServer((request, response) => {
    request.resume().on("end", () => {
      const status = request.method === "HEAD" || request.method === "GET" ? 404 : 200;
      const given = answer(request) ?? [status, "<Result><UploadId>u</UploadId></Result>"];
      if (given !== "lost") response.writeHead(given[0], { etag: '"e"' }).end(given[1]);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return new S3Destination(
    { kind: "s3", bucket: "shelf", endpoint },
    t.signal,
    process.env,
    timing,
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
  process.env["AWS_REGION"] = "";
  const refused = refusal(400, "AuthorizationHeaderMalformed", "", "<Region>north</Region>");
  await assert.rejects(upload(await bucket(t, () => refused), 1), {
    code: "InvalidConfig",
    message: /us-east-1, because no region is set\. Set s3\.region to north\./,
  });
});

test("a request is sent again although its lost answer outlasted the time for retries", async (t) => {
  const destination = await bucket(t, () => "lost", { idleMs: 20, retryMs: 1 });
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
  }
  body = page("<Name>shelf</Name>");
  assert.deepEqual(await Array.fromAsync(destination.list("a/")), []);
});
