/** Turns the parameters of a /v2/keys request into a read, a watch or a write. */
import {
  isTooLong,
  keyTooLong,
  type V2Error,
  type V2Read,
  type V2Write,
  v2Error,
  type WriteAction,
} from "../../core/v2store/index.ts";
import { fromLatin1 } from "../../lib/bytes/bytes.ts";
import type { V2WatchRequest } from "../../server/index.ts";
import type { Form } from "./form.ts";

export type KeyRequest = { readonly recursive: boolean } & (
  | ({ readonly kind: "read" } & V2Read)
  | ({ readonly kind: "watch" } & V2WatchRequest)
  | { readonly kind: "write"; readonly write: V2Write; readonly noValueOnSuccess: boolean }
);

const trueWords = new Set(["1", "t", "T", "true", "True", "TRUE"]);
const falseWords = new Set(["0", "f", "F", "false", "False", "FALSE"]);
const indexNames = ["prevIndex", "waitIndex"];
const flagNames = ["recursive", "sorted", "wait", "dir", "quorum", "stream"];

const isTrue = (form: Form, name: string): boolean => trueWords.has(form.get(name) ?? "");

const isBadFlag = (form: Form, name: string): boolean =>
  form.has(name) && !isTrue(form, name) && !falseWords.has(form.get(name) ?? "");

/** Undefined unless the text is an unsigned 64-bit integer in decimal. */
function uint64(text: string | undefined): bigint | undefined {
  const digits = text?.replace(/^0+(?=\d)/, "");
  if (digits === undefined || !/^\d{1,20}$/.test(digits)) return undefined;
  const value = BigInt(digits);
  return value === BigInt.asUintN(64, value) ? value : undefined;
}

export function parseKeyRequest(method: string, path: string, form: Form): KeyRequest | V2Error {
  const error = form.size === 0 ? undefined : check(method, form);
  if (error !== undefined) return error;
  if (isTooLong(path)) return keyTooLong;
  const recursive = isTrue(form, "recursive");
  if (method !== "GET" && method !== "HEAD") {
    const noValueOnSuccess = method !== "DELETE" && isTrue(form, "noValueOnSuccess");
    return { kind: "write", recursive, write: buildWrite(method, path, form), noValueOnSuccess };
  }
  const quorum = method === "GET" && isTrue(form, "quorum");
  // As in etcd, a quorum read does not wait.
  if (quorum || !isTrue(form, "wait")) return { kind: "read", recursive, path, quorum };
  const waitIndex = Number(uint64(form.get("waitIndex")) ?? 0);
  return { kind: "watch", recursive, path, stream: isTrue(form, "stream"), waitIndex };
}

/** Checks in etcd's order, so that a request with several mistakes gets the same error. */
function check(method: string, form: Form): V2Error | undefined {
  const badIndex = indexNames.find(
    (name) => form.has(name) && uint64(form.get(name)) === undefined,
  );
  if (badIndex !== undefined) return v2Error("BadIndex", `invalid value for "${badIndex}"`);
  const badFlag = flagNames.find((name) => isBadFlag(form, name));
  if (badFlag !== undefined) return v2Error("InvalidField", `invalid value for "${badFlag}"`);
  if (isTrue(form, "wait") && method !== "GET")
    return v2Error("InvalidField", '"wait" can only be used with GET requests');
  if (form.get("prevValue") === "")
    return v2Error("PrevValueRequired", '"prevValue" cannot be empty');
  if (isBadFlag(form, "noValueOnSuccess"))
    return v2Error("InvalidField", 'invalid value for "noValueOnSuccess"');
  const ttl = form.get("ttl");
  if (ttl && uint64(ttl) === undefined) return v2Error("BadTtl", 'invalid value for "ttl"');
  if (isBadFlag(form, "prevExist")) return v2Error("InvalidField", "invalid value for prevExist");
  if (isBadFlag(form, "refresh")) return v2Error("InvalidField", "invalid value for refresh");
  if (!isTrue(form, "refresh")) return undefined;
  if (form.get("value")) return v2Error("RefreshValue", "A value was provided on a refresh");
  return ttl ? undefined : v2Error("RefreshTtlRequired", "No TTL value set");
}

function buildWrite(method: string, path: string, form: Form): V2Write {
  const prevValue = form.get("prevValue");
  // An index of 0 is no condition.
  const prevIndex = uint64(form.get("prevIndex")) || undefined;
  const ttlSeconds = uint64(form.get("ttl"));
  return {
    action: actionOf(method, form, prevValue !== undefined || prevIndex !== undefined),
    path,
    value: fromLatin1(form.get("value") ?? ""),
    dir: isTrue(form, "dir"),
    recursive: isTrue(form, "recursive"),
    inOrder: method === "POST",
    refresh: isTrue(form, "refresh"),
    ttlMs: ttlSeconds === undefined ? undefined : ttlMsOf(ttlSeconds),
    prevValue: prevValue === undefined ? undefined : fromLatin1(prevValue),
    prevIndex: prevIndex?.toString(),
  };
}

function actionOf(method: string, form: Form, compares: boolean): WriteAction {
  if (method === "POST") return "create";
  if (method === "DELETE") return compares ? "compareAndDelete" : "delete";
  const mustExist = isTrue(form, "prevExist");
  if (form.has("prevExist") && !mustExist) return "create";
  if (compares) return "compareAndSwap";
  return mustExist ? "update" : "set";
}

/** A TTL of more than 292 years overflows 64 bits of nanoseconds, as it does in etcd. */
const ttlMsOf = (seconds: bigint): number =>
  Number(BigInt.asIntN(64, seconds * 1_000_000_000n) / 1_000_000n);
