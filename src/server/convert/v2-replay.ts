/**
 * Rebuilds etcd's v2 store from a snapshot and the later entries (DESIGN.md#v2-data).
 * Source: etcd 3.5 server/etcdserver/apply_v2.go, api/v2store, api/v2auth, api/membership/store.go.
 */
import type { Cluster, StoreNode } from "../../core/membership/index.ts";
import { type Entry, EntryType } from "../../core/raft/index.ts";
import {
  authRoot,
  childrenOf,
  descendantsOf,
  keysRoot,
  keyTooLong,
  pathOfNodeKey,
  readNode,
  type V2Write,
  type WriteAction,
} from "../../core/v2store/index.ts";
import { asBuffer, toLatin1 } from "../../lib/bytes/bytes.ts";
import { cleanPath } from "../../lib/text/path.ts";
import { applyToMembers } from "../boot/data-dir.ts";
import { BootError } from "../errors.ts";
import { decodeLogged } from "../requests.ts";
import { decodeV2Entry, type V2Entry } from "../v2-entries.ts";
import { V2Tree } from "./v2-tree.ts";

interface Store {
  readonly Root: StoreNode;
  readonly CurrentIndex?: number;
}

/** Quoin's roots by etcd's. etcd's root /0 has the membership. */
const roots: Readonly<Record<string, string>> = { "/1": keysRoot, "/2": authRoot };
const nsPerMs = 1_000_000n;

/** Undefined for a path that is no data. */
function ownPathOf(given: string): string | undefined {
  const [, root = "", rest] = /^(\/[^/]*)(\/.*)$/s.exec(cleanPath(given)) ?? [];
  return roots[root] && roots[root] + rest;
}

/** `cluster` has the members of the snapshot, and is changed. Undefined if no key, user or role is left. */
export function replayV2(
  { dataDir }: { readonly dataDir: string },
  snapshot: Uint8Array,
  cluster: Cluster,
  entries: readonly Entry[],
): V2Tree | undefined {
  const replay = new V2Replay(dataDir);
  if (snapshot.length > 0) replay.load(JSON.parse(asBuffer(snapshot).toString()) as Store);
  for (const entry of entries) {
    const request = entry.type === EntryType.Normal ? decodeV2Entry(entry.data) : undefined;
    if (request !== undefined) replay.apply(request);
    replay.tree.index += membershipWrites(cluster, entry);
  }
  return replay.finish();
}

/** How many writes to etcd's root /0 the entry makes. */
function membershipWrites(cluster: Cluster, entry: Entry): number {
  const before = cluster.members().length;
  if (applyToMembers(cluster, entry)) return cluster.members().length < before ? 2 : 1;
  const setsVersion = entry.type === EntryType.Normal && decodeLogged(entry.data).clusterVersionSet;
  return setsVersion ? 1 : 0;
}

class V2Replay {
  readonly tree = new V2Tree();
  readonly #dataDir: string;
  /** By path, in nanoseconds as etcd compares them. A node may be gone, or have no TTL any more. */
  readonly #expiries = new Map<string, bigint>();
  /** No node expires before this. */
  #soonestNs: bigint | undefined;
  /** To etcd it is an ordinary directory, whose creation takes an index. */
  #hasAuthRoot = false;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  load({ Root: root, CurrentIndex: index = 0 }: Store): void {
    this.#hasAuthRoot = root.Children?.["2"] !== undefined;
    this.#loadNode(root);
    this.tree.index = index;
  }

  #loadNode(node: StoreNode): void {
    const path = ownPathOf(toLatin1(Buffer.from(node.Path)));
    if (path !== undefined) {
      const expiresNs = nanosecondsOf(node.ExpireTime);
      this.tree.put({
        path,
        value: node.Children ? undefined : Buffer.from(node.Value ?? ""),
        createdIndex: node.CreatedIndex ?? 0,
        modifiedIndex: node.ModifiedIndex ?? 0,
        expiresMs: expiresNs === 0n ? undefined : Number(expiresNs / nsPerMs),
      });
      this.#expires(path, expiresNs);
    }
    for (const child of Object.values(node.Children ?? {})) this.#loadNode(child);
  }

  apply(request: V2Entry): void {
    if (request.method === "SYNC") {
      this.#expireUpTo(request.timeNs);
      return;
    }
    const action = actionOf(request);
    const inOrder = request.method === "POST";
    const isRoot = cleanPath(request.path) === "/1";
    const path = inOrder && isRoot ? keysRoot : ownPathOf(request.path);
    if (action === "create" && cleanPath(request.path) === "/2" && !this.#hasAuthRoot) {
      this.#hasAuthRoot = true;
      this.tree.index++;
    }
    if (action === undefined || path === undefined) return;
    // etcd fails every update of a directory, and Quoin would perform it.
    if (action === "update" && readNode(this.tree, path)?.value === undefined) return;
    const { value, dir, recursive, refresh, prevValue, prevIndex, expiresNs } = request;
    const write: V2Write = {
      action,
      path,
      value,
      dir,
      recursive,
      refresh,
      inOrder,
      prevValue: prevValue.length > 0 ? prevValue : undefined,
      prevIndex: prevIndex > 0n ? String(prevIndex) : undefined,
      ttlMs: expiresNs === 0n ? undefined : Number(expiresNs / nsPerMs),
    };
    const result = this.tree.write(write);
    if (result === keyTooLong) {
      const problem = `a v2 key in ${this.#dataDir} is too long for Quoin: ${result.cause}`;
      throw new BootError("unsupported", `${problem}; copy the others with \`quoin util v2-copy\``);
    }
    if (result.kind === "event") this.#expires(result.path, expiresNs);
  }

  #expires(path: string, atNs: bigint): void {
    this.#expiries.delete(path);
    if (atNs === 0n) return;
    this.#expiries.set(path, atNs);
    if (this.#soonestNs === undefined || atNs < this.#soonestNs) this.#soonestNs = atNs;
  }

  #expireUpTo(timeNs: bigint): void {
    if (this.#soonestNs === undefined || this.#soonestNs > timeNs) return;
    const all = [...this.#expiries].sort(([, a], [, b]) => Number(a - b));
    this.#soonestNs = all.find(([, atNs]) => atNs > timeNs)?.[1];
    for (const [path, atNs] of all) {
      if (atNs > timeNs) return;
      this.#expiries.delete(path);
      if (readNode(this.tree, path)?.expiresMs === undefined) continue;
      this.tree.write({ action: "delete", path, recursive: true });
    }
  }

  /** Gives users and the switch the form of src/api/v2/auth-store.ts. Roles have it already. */
  finish(): V2Tree | undefined {
    const { tree } = this;
    const { index } = tree;
    const enabled = `${authRoot}/enabled`;
    const text = (path: string): string =>
      Buffer.from(readNode(tree, path)?.value ?? "").toString();
    if (text(enabled) !== "true") tree.write({ action: "delete", path: enabled });
    for (const key of tree.keys(childrenOf(`${authRoot}/users`), Number.POSITIVE_INFINITY)) {
      const node = readNode(tree, pathOfNodeKey(key))!;
      if (node.value === undefined) continue;
      const { user, password = "", roles = null } = JSON.parse(text(node.path));
      const value = Buffer.from(JSON.stringify({ user, passwordHash: password, roles }));
      tree.put({ ...node, value });
    }
    tree.index = index;
    return someV2Data(tree, 1).length > 0 ? tree : undefined;
  }
}

const dataRoots = { key: keysRoot, user: `${authRoot}/users`, role: `${authRoot}/roles` };

/** Names up to `limit` keys, users and roles each, for a message. */
export const someV2Data = (tree: V2Tree, limit: number): string[] =>
  Object.entries(dataRoots).flatMap(([kind, root]) =>
    tree.keys(descendantsOf(root), limit).map((key) => {
      const name = pathOfNodeKey(key).slice(kind === "key" ? root.length : root.length + 1);
      return `${kind} ${JSON.stringify(Buffer.from(name, "latin1").toString())}`;
    }),
  );

/** Undefined for a request that changes nothing. */
function actionOf({ method, prevExist, prevIndex, prevValue }: V2Entry): WriteAction | undefined {
  const compares = prevIndex > 0n || prevValue.length > 0;
  if (method === "POST") return "create";
  if (method === "DELETE") return compares ? "compareAndDelete" : "delete";
  if (method !== "PUT") return undefined;
  if (prevExist === false) return "create";
  if (compares) return "compareAndSwap";
  return prevExist ? "update" : "set";
}

/** Of a time as Go's JSON has it. Go's zero time, in the year 1, gives 0. */
function nanosecondsOf(time: string | undefined): bigint {
  if (time === undefined || time.startsWith("0001-")) return 0n;
  const [, fraction = ""] = /\.(\d+)/.exec(time) ?? [];
  const wholeMs = Date.parse(time.replace(/\.\d+/, ""));
  return BigInt(wholeMs) * nsPerMs + BigInt(fraction.padEnd(9, "0"));
}
