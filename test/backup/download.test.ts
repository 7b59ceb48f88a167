// Reads that break off or meet a replaced object, in each kind of storage.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync, renameSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { BackupError, isDamage } from "../../src/backup/errors.ts";
import { openDestination } from "../../src/backup/storage/destination.ts";
import { failsAs, get, openByFlags } from "../compat/backup/contract.ts";

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

const tagged = (tag: string) => ({ etag: tag, "x-goog-generation": tag });
const whole =
  (tag: string, text: string): Answer =>
  (response) =>
    response.writeHead(200, { ...tagged(tag), "content-length": text.length }).end(text);
const restHeaders = (tag: string) => ({
  ...tagged(tag),
  "content-length": 2,
  "content-range": "bytes 2-3/4",
});
const rest =
  (tag: string): Answer =>
  (response) =>
    response.writeHead(206, restHeaders(tag)).end("cd");
const half = (response: ServerResponse, written?: () => void): void =>
  void response.writeHead(200, { ...tagged("1"), "content-length": 4 }).write("ab", written);
const brokenHalf: Answer = (response) => half(response, () => response.socket?.end());
const brokenRest: Answer = (response) => {
  response.writeHead(206, restHeaders("1")).flushHeaders();
  response.socket?.end();
};
const conditionFailed: Answer = (response) => response.writeHead(412).end();

const kinds = {
  s3: { kind: "s3", bucket: "shelf" },
  gcs: { kind: "gcs", bucket: "shelf", gkeEnvironment: true },
  azure: { kind: "azure", storageAccount: "fake", container: "shelf" },
} as const;

for (const options of Object.values(kinds)) {
  /** Gives the answers in order. A further request is refused. */
  const scripted = async (t: TestContext, ...answers: Answer[]) => {
    const server = createServer((request, response) => {
      if (request.url?.startsWith("/computeMetadata/")) {
        response.writeHead(200, { "content-type": "application/json" });
        response.end(JSON.stringify({ access_token: "fake", expires_in: 3600 }));
      } else if (answers.length === 0) response.writeHead(418).end();
      else answers.shift()?.(response, request);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const destination = await openDestination(
      { ...options, endpoint: `http://${host}` },
      undefined,
      {
        AWS_ACCESS_KEY_ID: "id",
        AWS_SECRET_ACCESS_KEY: "secret",
        GCE_METADATA_HOST: host,
        AZURE_STORAGE_SAS_TOKEN: "sig=fake",
      },
    );
    t.after(() => {
      destination.close();
      server.close().closeAllConnections();
    });
    return destination;
  };

  // The product pauses before it resumes, so the tests run side by side.
  describe(options.kind, { concurrency: true }, () => {
    test("a broken read is resumed at its offset, on the condition of its tag", async (t) => {
      const asked: unknown[] = [];
      const resumed: Answer = (response, request) => {
        const { headers, url = "" } = request;
        asked.push(headers.range ?? headers["x-ms-range"]);
        asked.push(headers["if-match"] ?? /ifGenerationMatch=(\d+)/.exec(url)?.[1]);
        rest("1")(response, request);
      };
      assert.equal(String(await get(await scripted(t, brokenHalf, resumed), "k")), "abcd");
      assert.deepEqual(asked, ["bytes=2-", "1"]);
    });

    for (const [server, answer] of [
      ["enforces", conditionFailed],
      ["ignores", rest("2")],
    ] as const) {
      test(`a replaced object is no damage, if the server ${server} the condition`, async (t) => {
        await assert.rejects(get(await scripted(t, brokenHalf, answer), "k"), (error) => {
          assert(error instanceof BackupError && error.transient && !isDamage(error));
          return failsAs("DestinationFailed", /k in .* was replaced/)(error);
        });
      });
    }

    test("a server that ignores the range does not repeat bytes", async (t) => {
      const destination = await scripted(t, brokenHalf, whole("1", "abcd"));
      await assert.rejects(get(destination, "k"), failsAs("DestinationFailed", /cannot resume/));
    });

    test("a read without a tag is not resumed", async (t) => {
      const destination = await scripted(
        t,
        (it) => it.writeHead(200, { "content-length": 4 }).write("ab", () => it.socket?.end()),
        (it) =>
          it.writeHead(206, { "content-length": 2, "content-range": "bytes 2-3/4" }).end("XY"),
      );
      // Azure's library refuses the first answer already.
      await assert.rejects(get(destination, "k"), { code: "DestinationFailed" });
    });

    test("a read ends if its connections keep breaking without data", async (t) => {
      const destination = await scripted(t, brokenHalf, ...Array<Answer>(4).fill(brokenRest));
      await assert.rejects(get(destination, "k"), failsAs("DestinationUnreachable", /2 bytes/));
    });

    test("a reader that stops early frees the connection", async (t) => {
      const closed = Promise.withResolvers<void>();
      const destination = await scripted(t, (response) =>
        half(response.on("close", closed.resolve)),
      );
      for await (const _chunk of destination.read("k")) break;
      await closed.promise;
    });

    test("a signal ends the wait for more bytes", async (t) => {
      const stop = new AbortController();
      const destination = await scripted(t, (response) => half(response));
      const read = async (): Promise<void> => {
        for await (const _chunk of destination.read("k", undefined, stop.signal)) stop.abort();
      };
      await assert.rejects(read, { code: "Interrupted" });
    });
  });
}

test("directory: a file that is replaced during a read is read to its end", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-download-"));
  const original = Buffer.alloc(9 << 20, "a");
  writeFileSync(join(folder.path, "k"), original);
  writeFileSync(join(folder.path, "other"), Buffer.alloc(original.length, "b"));
  const destination = await openByFlags({ directory: folder.path }, {});
  const chunks: Uint8Array[] = [];
  for await (const chunk of destination.read("k")) {
    if (chunks.push(chunk) === 1) renameSync(join(folder.path, "other"), join(folder.path, "k"));
  }
  assert(chunks.length > 1 && Buffer.concat(chunks).equals(original));
});
