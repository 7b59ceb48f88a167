/**
 * Reads the v2 requests that etcd 3.5 logs without an InternalRaftRequest around them, even if its
 * v2 API is off. Source: etcd 3.5 server/etcdserver/apply_v2.go, etcdserver.proto Request.
 */
import { decodeMember } from "../../core/membership/index.ts";
import { memberId } from "../../core/types.ts";
import { assert } from "../../lib/assert.ts";
import { toLatin1 } from "../../lib/bytes.ts";
import { Reader, rpcpb } from "../../proto/index.ts";

interface V2Entry {
  readonly method: string;
  readonly path: string;
  readonly value: Uint8Array;
}

const tags = { id: 0x08, method: 0x12, path: 0x1a, value: 0x22 };

/** Undefined for any other entry. etcd always writes these four fields first, even if they are empty. */
export function decodeV2Entry(data: Uint8Array): V2Entry | undefined {
  if (data[0] !== tags.id) return undefined;
  const reader = new Reader(data);
  reader.skip(reader.tag());
  if (data[reader.pos] !== tags.method) return undefined;
  const field = (tag: number): Uint8Array => {
    assert(reader.tag() === tag, "malformed v2 request");
    return reader.blob();
  };
  return {
    method: toLatin1(field(tags.method)),
    path: toLatin1(field(tags.path)),
    value: field(tags.value),
  };
}

/** The request with the same effect on the membership. For all others it is empty, and changes nothing. */
export function asV3Request({ method, path, value }: V2Entry): rpcpb.InternalRaftRequest {
  if (method === "PUT" && path === "/0/version") {
    return rpcpb.newInternalRaftRequest({ clusterVersionSet: { ver: toLatin1(value) } });
  }
  const id = /^\/0\/members\/([0-9a-f]{1,16})\/attributes$/.exec(path)?.[1];
  if (method !== "PUT" || id === undefined) return rpcpb.newInternalRaftRequest();
  const published = decodeMember(value);
  assert(published !== undefined, `malformed attributes of member ${id}`);
  const memberAttributes = { name: published.name, clientUrls: [...published.clientURLs] };
  return rpcpb.newInternalRaftRequest({
    clusterMemberAttrSet: { memberId: memberId(BigInt(`0x${id}`)), memberAttributes },
  });
}

/** Whether the entry stores a key, a user or a role of etcd's v2 API. */
export function writesV2Data(data: Uint8Array): boolean {
  const request = decodeV2Entry(data);
  if (request?.method !== "PUT" && request?.method !== "POST") return false;
  return /^\/(1|2\/(users|roles)\/)/.test(request.path);
}
