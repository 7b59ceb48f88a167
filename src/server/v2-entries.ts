/**
 * Reads the v2 requests that etcd 3.5 logs without an InternalRaftRequest around them, even if its
 * v2 API is off. Source: etcd 3.5 server/etcdserver/apply_v2.go, etcdserver.proto Request.
 */
import { decodeMember } from "../core/membership/index.ts";
import { memberId } from "../core/types.ts";
import { assert } from "../lib/assert.ts";
import { emptyBytes, toLatin1 } from "../lib/bytes/bytes.ts";
import { Reader, rpcpb } from "../proto/index.ts";

export interface V2Entry {
  method: string;
  /** In latin1. */
  path: string;
  value: Uint8Array;
  dir: boolean;
  prevValue: Uint8Array;
  prevIndex: bigint;
  prevExist: boolean | undefined;
  /** Unix time. 0 means never. */
  expiresNs: bigint;
  recursive: boolean;
  /** A SYNC removes the nodes that expire up to this Unix time. */
  timeNs: bigint;
  refresh: boolean;
}

const tags = { id: 0x08, method: 0x12 };

/** Undefined for any other entry. etcd always writes the ID and the method first, even if they are empty. */
export function decodeV2Entry(data: Uint8Array): V2Entry | undefined {
  if (data[0] !== tags.id) return undefined;
  const reader = new Reader(data);
  reader.skip(reader.tag());
  if (data[reader.pos] !== tags.method) return undefined;
  const entry: V2Entry = {
    method: "",
    path: "",
    value: emptyBytes,
    dir: false,
    recursive: false,
    refresh: false,
    prevValue: emptyBytes,
    prevIndex: 0n,
    prevExist: undefined,
    expiresNs: 0n,
    timeNs: 0n,
  };
  while (reader.pos < reader.end) readField(reader, entry);
  return entry;
}

function readField(reader: Reader, entry: V2Entry): void {
  const tag = reader.tag();
  const field = tag >>> 3;
  if (field === 2) entry.method = toLatin1(reader.blob());
  else if (field === 3) entry.path = toLatin1(reader.blob());
  else if (field === 4) entry.value = reader.blob();
  else if (field === 5) entry.dir = reader.bool();
  else if (field === 6) entry.prevValue = reader.blob();
  else if (field === 7) entry.prevIndex = reader.id();
  else if (field === 8) entry.prevExist = reader.bool();
  else if (field === 9) entry.expiresNs = reader.signedId();
  else if (field === 12) entry.recursive = reader.bool();
  else if (field === 15) entry.timeNs = reader.signedId();
  else if (field === 17) entry.refresh = reader.bool();
  else reader.skip(tag);
}

/** The request with the same effect on the membership. For all others it is empty, and changes nothing. */
export function asV3Request(entry: V2Entry): rpcpb.InternalRaftRequest {
  const { method, path, value, prevExist, prevIndex, prevValue } = entry;
  // With a condition, etcd changes only its v2 store, and does not parse the value.
  const hasCondition = prevExist !== undefined || prevIndex > 0n || prevValue.length > 0;
  if (method !== "PUT" || hasCondition) return rpcpb.newInternalRaftRequest();
  if (path === "/0/version") {
    return rpcpb.newInternalRaftRequest({ clusterVersionSet: { ver: toLatin1(value) } });
  }
  const id = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/.exec(path)?.[1];
  if (id === undefined) return rpcpb.newInternalRaftRequest();
  const published = decodeMember(value);
  assert(published !== undefined, `malformed attributes of member ${id}`);
  const memberAttributes = { name: published.name, clientUrls: [...published.clientURLs] };
  return rpcpb.newInternalRaftRequest({
    clusterMemberAttrSet: {
      memberId: memberId(BigInt(`0x${id}`)),
      memberAttributes,
      identity: undefined,
    },
  });
}

/** Whether the entry stores a key, a user or a role of etcd's v2 API. */
export function writesV2Data(data: Uint8Array): boolean {
  const request = decodeV2Entry(data);
  if (request?.method !== "PUT" && request?.method !== "POST") return false;
  return /^\/(1|2\/(users|roles)\/)/.test(request.path);
}
