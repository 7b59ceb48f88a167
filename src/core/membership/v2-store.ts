/**
 * The JSON of etcd's v2 store, which is the `data` of its Raft snapshots. etcd 3.5 keeps its
 * membership there, and 3.6 still requires it. Source: etcd api/membership/store.go, api/v2store.
 */
import { assert } from "../../lib/assert.ts";
import { asBuffer } from "../../lib/bytes/bytes.ts";
import { hexId, memberId } from "../types.ts";
import type { ClusterState } from "./cluster.ts";
import { decodeMember } from "./json.ts";
import { type Member, utf8 } from "./member.ts";

export interface StoreNode {
  readonly Path: string;
  readonly CreatedIndex?: number;
  readonly ModifiedIndex?: number;
  readonly ExpireTime?: string;
  readonly Value?: string;
  /** Null for a key. */
  readonly Children?: Readonly<Record<string, StoreNode>> | null;
}

type Tree = string | { readonly [name: string]: Tree };

interface V2Store extends Pick<ClusterState, "members" | "removed"> {
  /** Whether it has keys, users or roles of the v2 API. */
  readonly hasData: boolean;
}

/** Writes only the folder /0. etcd keeps the folders that a snapshot does not name. */
export function encodeV2Store({ members, removed, clusterVersion }: ClusterState): Uint8Array {
  const folderOf = ({ peerURLs, isLearner, name, clientURLs }: Member): Tree => ({
    raftAttributes: JSON.stringify({ peerURLs, isLearner }),
    attributes: JSON.stringify({ name, ...(clientURLs.length > 0 && { clientURLs }) }),
  });
  const cluster = {
    members: Object.fromEntries(members.map((m) => [hexId(m.id), folderOf(m)])),
    removed_members: Object.fromEntries(removed.map((id) => [hexId(id), ""])),
    ...(clusterVersion !== undefined && { version: clusterVersion }),
  };
  return utf8(JSON.stringify({ Root: { Children: { 0: nodeOf("/0", cluster) } } }));
}

function nodeOf(path: string, tree: Tree): StoreNode {
  if (typeof tree === "string") return { Path: path, Value: tree };
  const children = Object.entries(tree).map(([name, t]) => [name, nodeOf(`${path}/${name}`, t)]);
  return { Path: path, Children: Object.fromEntries(children) };
}

/** Undefined for a snapshot without a v2 store. Throws if the store is malformed. */
export function decodeV2Store(data: Uint8Array): V2Store | undefined {
  if (data.length === 0) return undefined;
  const { Root: root } = JSON.parse(asBuffer(data).toString()) as { Root?: StoreNode };
  const list = (...path: string[]) =>
    Object.entries(path.reduce((node, name) => node?.Children?.[name], root)?.Children ?? {});
  const idOf = (name: string) => memberId(BigInt(`0x${name}`));
  const members = list("0", "members").map(([name, { Children: parts }]): Member => {
    const raft = decodeMember(utf8(parts?.["raftAttributes"]?.Value ?? ""));
    const published = decodeMember(utf8(parts?.["attributes"]?.Value ?? "{}"));
    assert(raft !== undefined && published !== undefined, `bad member ${name} in the v2 store`);
    return { ...raft, id: idOf(name), name: published.name, clientURLs: published.clientURLs };
  });
  return {
    members,
    removed: list("0", "removed_members").map(([name]) => idOf(name)),
    hasData: [list("1"), list("2", "users"), list("2", "roles")].some((l) => l.length > 0),
  };
}
