// A bucket on loopback in which one write is slow, so that a rival's whole claim fits into it.

import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import type { claimEpoch } from "../../src/backup/epochs/claim.ts";
import type { openDestination } from "../../src/backup/storage/destination.ts";

/**
 * How a server treats If-None-Match. SeaweedFS 4.09 checks it before it reads the body. Ceph ignores it
 * in a bucket with versions. Backblaze refuses it with status 501.
 */
export const conditions = ["enforced", "checked before the body", "ignored", "refused"] as const;
type Condition = (typeof conditions)[number];

/** The functions of one release. */
export interface Claimant {
  readonly openDestination: typeof openDestination;
  readonly claimEpoch: typeof claimEpoch;
}

type Answer = readonly [status: number, body: string | Buffer];
const refusal = (status: number, code: string): Answer => [
  status,
  `<Error><Code>${code}</Code></Error>`,
];

class RacyBucket {
  readonly #objects = new Map<string, Buffer>();
  readonly #condition: Condition;
  #slowKey: RegExp | undefined;
  /** The slow write has begun, and its body has not arrived. */
  readonly begun = Promise.withResolvers<void>();
  readonly mayArrive = Promise.withResolvers<void>();

  constructor(condition: Condition, slowKey: RegExp) {
    this.#condition = condition;
    this.#slowKey = slowKey;
  }

  async answer(request: IncomingMessage): Promise<Answer> {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://bucket");
    const key = pathname.slice("/shelf/".length);
    if (request.method === "PUT") return await this.#put(key, request);
    if (request.method === "DELETE") this.#objects.delete(key);
    if (request.method !== "GET") return [204, ""];
    if (key === "") return [200, this.#listing(searchParams.get("prefix") ?? "")];
    const found = this.#objects.get(key);
    return found ? [200, found] : refusal(404, "NoSuchKey");
  }

  async #put(key: string, request: IncomingMessage): Promise<Answer> {
    const isConditional = request.headers["if-none-match"] === "*";
    if (isConditional && this.#condition === "refused") return refusal(501, "NotImplemented");
    const wasTaken = this.#objects.has(key);
    if (this.#slowKey?.test(key)) {
      this.#slowKey = undefined;
      this.begun.resolve();
      await this.mayArrive.promise;
    }
    const body = await buffer(request);
    const seemsTaken =
      (this.#condition === "enforced" && this.#objects.has(key)) ||
      (this.#condition === "checked before the body" && wasTaken);
    if (isConditional && seemsTaken) return refusal(412, "PreconditionFailed");
    this.#objects.set(key, body);
    return [200, ""];
  }

  #listing(prefix: string): string {
    const rows = [...this.#objects]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, { length }]) => `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`);
    return `<ListBucketResult><Name>shelf</Name><Prefix>${prefix}</Prefix>${rows.join("")}</ListBucketResult>`;
  }
}

/** The two writes of a claim that can be slow. */
export const slowKeys = { vote: /\.vote-1-/, claim: /turn-\d+\.json$/ };

/** Counts the sides that hold epoch 1, if `quick` claims it during `slow`'s first write of `slowKey`. */
export async function winnersOfRace(
  condition: Condition,
  slowKey: RegExp,
  slow: Claimant,
  quick: Claimant,
): Promise<number> {
  const bucket = new RacyBucket(condition, slowKey);
  await using server = createServer(async (request, response) => {
    const [status, body] = await bucket.answer(request);
    response.writeHead(status).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const claim = async (claimant: Claimant, side: string, otherSide: string): Promise<boolean> => {
    const destination = await claimant.openDestination(
      { kind: "s3", bucket: "shelf", endpoint },
      undefined,
      { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" },
    );
    const request = { id: side, bump: 0, mayFollow: () => false };
    const claiming = claimant.claimEpoch({ destination, side, otherSide }, request, Date.now);
    return (await claiming.finally(() => destination.close())).hasEpoch;
  };
  const first = claim(slow, "shop/a", "dr/a");
  await Promise.race([bucket.begun.promise, first]);
  const second = claim(quick, "dr/a", "shop/a").finally(bucket.mayArrive.resolve);
  return (await Promise.all([first, second])).filter(Boolean).length;
}
