// The messages between the plugin and its Job. See DESIGN.md#in-kubernetes.

import type { Duplex } from "node:stream";
import * as rpcpb from "../../proto/gen/rpcpb.ts";
import type { KeyVersion } from "../past/types.ts";

/** A frame is two lengths, a JSON object, and a page of keys that is encoded as a RangeResponse. */
const lengthsBytes = 8;

export function sendFrame(socket: Duplex, message: object): void {
  const { page, ...fields } = message as { page?: KeyVersion[] };
  const json = Buffer.from(JSON.stringify(fields));
  const keys = page
    ? rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs: page }))
    : Buffer.of();
  const lengths = Buffer.allocUnsafe(lengthsBytes);
  lengths.writeUInt32BE(json.length);
  lengths.writeUInt32BE(keys.length, 4);
  socket.write(Buffer.concat([lengths, json, keys]));
}

/** Ends with the socket. Throws if a frame is malformed, or larger than `bytesMax`. */
export async function* framesFrom<T>(socket: Duplex, bytesMax: number): AsyncGenerator<T> {
  let chunks: Buffer[] = [];
  let [bytes, wanted] = [0, lengthsBytes];
  for await (const chunk of socket) {
    chunks.push(chunk);
    bytes += chunk.length;
    while (bytes >= wanted) {
      const all = Buffer.concat(chunks);
      const jsonEnd = lengthsBytes + all.readUInt32BE(0);
      const end = jsonEnd + all.readUInt32BE(4);
      if (end > bytesMax) throw new Error(`a frame has ${end} bytes`);
      if (end > bytes) {
        [chunks, wanted] = [[all], end];
        break;
      }
      [chunks, bytes, wanted] = [[all.subarray(end)], bytes - end, lengthsBytes];
      const fields = JSON.parse(all.toString("utf8", lengthsBytes, jsonEnd));
      if (end > jsonEnd) fields.page = rpcpb.decodeRangeResponse(all.subarray(jsonEnd, end)).kvs;
      yield fields;
    }
  }
}
