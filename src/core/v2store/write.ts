/** What each v2 write does to the tree. test/compat/v2 compares the results with etcd 3.5's. */
import { assertNever } from "../../lib/assert.ts";
import { emptyBytes, equalBytes, toLatin1 } from "../../lib/bytes/bytes.ts";
import type { Batch } from "./batch.ts";
import { type V2Error, type V2ErrorCode, v2Error } from "./errors.ts";
import { ForeignRowError } from "./fields.ts";
import { expiryKey, latestMs, nodeKey, pathOfExpiryKey } from "./layout.ts";
import { explainAbsence, isDirectory, newDirectory, readNode } from "./lookup.ts";
import { isRoot, isTooLong, keyTooLong, parentOf, withoutRoot } from "./path.ts";
import type { V2Event, V2Node, V2Write } from "./types.ts";

/** The write did nothing, and must be the first one of the next batch. */
const deferred = { kind: "deferred" } as const;
type Deferred = typeof deferred;

type Change = Pick<V2Event, "path" | "node" | "prevNode" | "refresh">;

/** etcd gives a new node no TTL if it would expire before the year 2000. */
const earliestMs = 946_684_800_000;
/** A failed comparison quotes at most this much of each value. */
const quotedBytesMax = 16 << 10;

/** Adds a write to a batch that is not full. An error leaves the batch unchanged. */
export function addWrite(
  batch: Batch,
  write: V2Write,
  requestId: string,
): V2Event | V2Error | Deferred {
  const change = execute(batch, write);
  return "kind" in change ? change : record(batch, write.action, change, requestId);
}

/** Removes the node of an expiry key that is due. Returns false if that must wait for the next batch. */
export function addExpiry(batch: Batch, key: string): boolean {
  const node = ownerOf(batch, key);
  if (node === undefined) batch.setRow(key, undefined);
  else if (isDirectory(node) && !batch.canRemoveDirectory) return false;
  else record(batch, "expire", remove(batch, node), "");
  return true;
}

/** Deletes an expiry key if its node was removed with a directory. */
export function maybeDropOrphan(batch: Batch, key: string): void {
  if (ownerOf(batch, key) === undefined) batch.setRow(key, undefined);
}

/** A foreign row owns no expiry key. Otherwise that key would stay first in line, and stop all expiry. */
function ownerOf(batch: Batch, key: string): V2Node | undefined {
  const path = pathOfExpiryKey(key);
  try {
    const node = readNode(batch, path);
    if (node?.expiresMs === undefined) return undefined;
    return expiryKey(node.expiresMs, path) === key ? node : undefined;
  } catch (error) {
    if (!(error instanceof ForeignRowError)) throw error;
    batch.foreignPaths.push(path);
    return undefined;
  }
}

function record(
  batch: Batch,
  action: V2Event["action"],
  change: Change,
  requestId: string,
): V2Event {
  const { path, node, prevNode, refresh } = change;
  const { timeMs } = batch;
  const index = batch.index + 1;
  const event: V2Event = {
    kind: "event",
    index,
    action,
    path,
    node,
    prevNode,
    refresh,
    timeMs,
    requestId,
  };
  batch.addEvent(event);
  return event;
}

function execute(batch: Batch, write: V2Write): Change | V2Error | Deferred {
  const { action } = write;
  const path = write.inOrder ? inOrderPath(batch, write.path) : write.path;
  if (isTooLong(path)) return keyTooLong;
  if (isRoot(path) && action !== "compareAndDelete")
    return v2Error("RootReadOnly", "/", batch.index);
  const old = readNode(batch, path);
  if (old !== undefined) return changeExisting(batch, write, old);
  const absence = explainAbsence(batch, path, batch.index);
  const creates = action === "create" || (action === "set" && !write.refresh);
  if (!creates || absence.code === "NotDir") return absence;
  for (let at = parentOf(path); readNode(batch, at) === undefined; at = parentOf(at)) {
    batch.putNode(newDirectory(at, batch.index + 1));
  }
  return create(batch, write, path, undefined);
}

/**
 * A copied queue may already have the next index as a name. The new name then gets a suffix, because
 * a higher number could sort after the name of a later write.
 */
function inOrderPath(batch: Batch, directory: string): string {
  const plain = `${directory}/${String(batch.index + 1).padStart(20, "0")}`;
  let path = plain;
  for (let suffix = 1; batch.get(nodeKey(path)) !== undefined; suffix++)
    path = `${plain}-${suffix}`;
  return path;
}

function changeExisting(batch: Batch, write: V2Write, old: V2Node): Change | V2Error | Deferred {
  const refuse = (code: V2ErrorCode): V2Error => v2Error(code, withoutRoot(old.path), batch.index);
  const isDir = isDirectory(old);
  switch (write.action) {
    case "create":
      return refuse("NodeExists");
    case "set":
      return isDir ? refuse("NotFile") : create(batch, write, old.path, old);
    case "update":
      return isDir && write.value?.length ? refuse("NotFile") : update(batch, write, old);
    case "compareAndSwap":
      return isDir ? refuse("NotFile") : (compare(batch, write, old) ?? update(batch, write, old));
    case "compareAndDelete":
      return isDir ? refuse("NotFile") : (compare(batch, write, old) ?? remove(batch, old));
    case "delete":
      if (!isDir) return remove(batch, old);
      if (!write.dir && !write.recursive) return refuse("NotFile");
      if (!batch.canRemoveDirectory) return deferred;
      if (!write.recursive && batch.hasChildren(old.path)) return refuse("DirNotEmpty");
      return remove(batch, old);
    default:
      return assertNever(write.action);
  }
}

/** Makes a node with a new createdIndex, also where it replaces a key. */
function create(batch: Batch, write: V2Write, path: string, prevNode: V2Node | undefined): Change {
  const index = batch.index + 1;
  const refresh = write.refresh === true && prevNode !== undefined;
  const value = refresh ? prevNode.value : (write.value ?? emptyBytes);
  const expiresMs = expiryOf(batch, write);
  const node: V2Node = {
    path,
    value: write.dir ? undefined : value,
    createdIndex: index,
    modifiedIndex: index,
    expiresMs: expiresMs !== undefined && expiresMs >= earliestMs ? expiresMs : undefined,
  };
  batch.putNode(node, prevNode);
  return { path, node, prevNode, refresh };
}

function update(batch: Batch, write: V2Write, prevNode: V2Node): Change {
  const { path, createdIndex } = prevNode;
  const refresh = write.refresh === true;
  const node: V2Node = {
    path,
    value: refresh || isDirectory(prevNode) ? prevNode.value : (write.value ?? emptyBytes),
    createdIndex,
    modifiedIndex: batch.index + 1,
    expiresMs: expiryOf(batch, write),
  };
  batch.putNode(node, prevNode);
  return { path, node, prevNode, refresh };
}

function remove(batch: Batch, prevNode: V2Node): Change {
  batch.removeNode(prevNode);
  return { path: prevNode.path, node: undefined, prevNode, refresh: false };
}

/** Undefined if the key meets the write's conditions. */
function compare(batch: Batch, write: V2Write, key: V2Node): V2Error | undefined {
  const { prevValue, prevIndex } = write;
  const { value = emptyBytes, modifiedIndex } = key;
  const failed: string[] = [];
  if (prevValue !== undefined && !equalBytes(prevValue, value)) {
    failed.push(`[${quote(prevValue)} != ${quote(value)}]`);
  }
  if (prevIndex !== undefined && prevIndex !== String(modifiedIndex)) {
    failed.push(`[${prevIndex} != ${modifiedIndex}]`);
  }
  return failed.length === 0 ? undefined : v2Error("CompareFailed", failed.join(" "), batch.index);
}

const quote = (value: Uint8Array): string =>
  toLatin1(value.subarray(0, quotedBytesMax)) + (value.length > quotedBytesMax ? "..." : "");

function expiryOf({ timeMs }: Batch, { ttlMs }: V2Write): number | undefined {
  if (ttlMs === undefined) return undefined;
  const expiresMs = timeMs + ttlMs;
  return expiresMs > latestMs ? expiresMs - 2 * latestMs : expiresMs;
}
