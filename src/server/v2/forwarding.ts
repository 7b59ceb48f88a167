/**
 * How a member sends v2 writes to the leader: by POST to the peer port. The body is one line of JSON, which has the
 * length of each value in its place. The values follow as raw bytes, in the same order.
 */
import type { Index, MemberId, Term } from "../../core/types.ts";
import {
  batchEventsMax,
  isTimeMs,
  type V2Error,
  type V2Write,
  v2Error,
  writeActions,
} from "../../core/v2store/index.ts";
import { asBuffer } from "../../lib/bytes/bytes.ts";
import { cleanPath } from "../../lib/text/path.ts";
import { requestTimeoutMs } from "../options.ts";
import { gateRefusal } from "./gate.ts";
import type { V2Host } from "./host.ts";
import type { WriteRequest } from "./plan.ts";

const forwardPath = "/quoin/v2/writes";

type JsonWrite = { readonly [name in keyof V2Write | "id"]?: unknown };

export interface Forwarded {
  /** Only the leader of this term may compute the writes. */
  readonly term: Term;
  readonly requests: readonly WriteRequest[];
}

export interface ForwardAnswer {
  /** The sender applies its log up to here before it reports an error. */
  readonly commitIndex: Index;
  /** One element for each request. For null, the events in the log tell whether the write took effect. */
  readonly errors: readonly (V2Error | null)[];
}

/** Resolves to undefined if no answer came, in which case the leader may have the writes. Never rejects. */
export async function forward(
  host: V2Host,
  leader: MemberId,
  forwarded: Forwarded,
): Promise<ForwardAnswer | undefined> {
  const question = {
    method: "POST",
    path: forwardPath,
    body: encodeForwarded(forwarded),
    timeoutMs: requestTimeoutMs(host.options),
    keepAlive: true,
  } as const;
  for (const url of host.state.cluster.member(leader)?.peerURLs ?? []) {
    try {
      const { status, body } = await host.askPeer(url, question);
      if (status === 200) return JSON.parse(asBuffer(body).toString()) as ForwardAnswer;
      const error =
        status === 404
          ? gateRefusal([[leader, "shows"]])
          : v2Error("Internal", `the leader answered a forwarded write with HTTP status ${status}`);
      return { commitIndex: 0 as Index, errors: forwarded.requests.map(() => error) };
    } catch (error) {
      // A second copy is safe only if the first cannot have arrived.
      if (!failedToConnect(error)) break;
    }
  }
  return undefined;
}

function failedToConnect(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.every(failedToConnect);
  const { syscall } = error as NodeJS.ErrnoException;
  return syscall === "connect" || syscall === "getaddrinfo";
}

/** A flag that is false is left out. */
function encodeForwarded({ term, requests }: Forwarded): Uint8Array {
  const values: Uint8Array[] = [];
  const addValue = (value: Uint8Array | undefined): number | undefined => {
    if (value !== undefined) values.push(value);
    return value?.length;
  };
  const writes = requests.map(
    ({ id, write }): Required<JsonWrite> => ({
      id,
      action: write.action,
      path: write.path,
      value: addValue(write.value),
      dir: write.dir || undefined,
      recursive: write.recursive || undefined,
      inOrder: write.inOrder || undefined,
      refresh: write.refresh || undefined,
      ttlMs: write.ttlMs,
      prevValue: addValue(write.prevValue),
      prevIndex: write.prevIndex,
    }),
  );
  return Buffer.concat([Buffer.from(`${JSON.stringify({ term, writes })}\n`), ...values]);
}

/** Undefined if the body is malformed. The values are views of it. */
export function decodeForwarded(body: Uint8Array): Forwarded | undefined {
  const bytes = asBuffer(body);
  let at = bytes.indexOf("\n") + 1 || bytes.length;
  let json: unknown;
  try {
    json = JSON.parse(bytes.toString("utf8", 0, at));
  } catch {
    return undefined;
  }
  const { term, writes } = (json ?? {}) as Record<string, unknown>;
  if (typeof term !== "number" || !Array.isArray(writes) || writes.length > batchEventsMax)
    return undefined;
  const takeValue = (length: number | undefined): Uint8Array | undefined => {
    if (length === undefined) return undefined;
    at += length;
    return bytes.subarray(at - length, at);
  };
  const requests = writes.map((write) => decodeRequest(write, takeValue));
  if (at !== bytes.length) return undefined;
  return requests.every((r) => r !== undefined) ? { term: term as Term, requests } : undefined;
}

function decodeRequest(
  json: unknown,
  takeValue: (length: number | undefined) => Uint8Array | undefined,
): WriteRequest | undefined {
  const fields = (json ?? {}) as JsonWrite;
  const { id, path, ttlMs, prevIndex } = fields;
  if (!isLength(fields.value) || !isLength(fields.prevValue)) return undefined;
  const action = writeActions.find((known) => known === fields.action);
  if (action === undefined || !isLatin1(id) || !isLatin1(path) || cleanPath(path) !== path)
    return undefined;
  if (ttlMs !== undefined && !isTimeMs(ttlMs)) return undefined;
  const write: V2Write = {
    action,
    path,
    value: takeValue(fields.value),
    dir: fields.dir === true,
    recursive: fields.recursive === true,
    inOrder: fields.inOrder === true,
    refresh: fields.refresh === true,
    ttlMs,
    prevValue: takeValue(fields.prevValue),
    prevIndex: isLatin1(prevIndex) ? prevIndex : undefined,
  };
  return { id, write };
}

const isLength = (json: unknown): json is number | undefined =>
  json === undefined || (Number.isSafeInteger(json) && (json as number) >= 0);

const isLatin1 = (text: unknown): text is string =>
  typeof text === "string" && text !== "" && !/[\u0100-\uffff]/.test(text);
