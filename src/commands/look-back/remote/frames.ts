// The messages between the plugin and its Job. See DESIGN.md#in-kubernetes.

import type { Duplex } from "node:stream";
import { StreamReader } from "../../../ports/index.ts";
import * as rpcpb from "../../../proto/gen/rpcpb.ts";
import type { KeyVersion } from "../past/types.ts";

/** A frame is two lengths, a JSON object, and a chunk of a file or a page of keys as a RangeResponse. */
const lengthsBytes = 8;

export function sendFrame(socket: Duplex, message: object): void {
  const { page, chunk, ...fields } = message as { page?: KeyVersion[]; chunk?: Uint8Array };
  const json = Buffer.from(JSON.stringify(fields));
  const body = page
    ? rpcpb.encodeRangeResponse(rpcpb.newRangeResponse({ kvs: page }))
    : (chunk ?? Buffer.of());
  const lengths = Buffer.allocUnsafe(lengthsBytes);
  lengths.writeUInt32BE(json.length);
  lengths.writeUInt32BE(body.length, 4);
  socket.write(Buffer.concat([lengths, json, body]));
}

/** Ends with the socket. Throws if a frame is malformed, or larger than `bytesMax`. */
export async function* framesFrom<T>(socket: Duplex, bytesMax: number): AsyncGenerator<T> {
  const chunks = socket[Symbol.asyncIterator]();
  const stream = new StreamReader(chunks);
  try {
    for (;;) {
      const lengths = await stream.peek(lengthsBytes);
      if (lengths.length < lengthsBytes) return;
      const jsonEnd = lengthsBytes + lengths.readUInt32BE(0);
      const end = jsonEnd + lengths.readUInt32BE(4);
      if (end > bytesMax) throw new Error(`a frame has ${end} bytes`);
      if ((await stream.peek(end)).length < end) return;
      const frame = stream.takeArrived(end);
      const fields = JSON.parse(frame.toString("utf8", lengthsBytes, jsonEnd));
      const body = frame.subarray(jsonEnd);
      if (fields.kind === "bytes") fields.chunk = body;
      else if (body.length > 0) fields.page = rpcpb.decodeRangeResponse(body).kvs;
      yield fields;
    }
  } finally {
    await chunks.return?.();
  }
}
