// What a client without credentials can do to a port, one connection at a time.

import net, { type Socket } from "node:net";
import { Duplex } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import tls from "node:tls";
import { rpcpb } from "../../../src/proto/index.ts";
import { Flag, FrameType } from "../../../src/rpc/http2/wire.ts";
import { preface } from "../../rpc/conversation.ts";
import { frame, grpcMessage, headerBlock, requestFields } from "../../rpc/fixture.ts";
import type { Pair } from "./chains.ts";

/** Uses a new connection, and resolves when the next may begin. The test closes what is left open. */
export type Visit = (socket: Socket) => Promise<unknown>;

export const dial = (port: number): Socket =>
  net.connect(port, "127.0.0.1").on("error", () => undefined);

const closed = (socket: Duplex): Promise<unknown> =>
  new Promise((resolve) => socket.resume().once("close", resolve));

const written = (socket: Socket, bytes: Buffer | string): Promise<unknown> =>
  new Promise((resolve) => socket.write(bytes, resolve));

/** Sends the bytes, and waits until the server closes the connection. */
export const refused =
  (bytes: Buffer | string): Visit =>
  (socket) =>
    Promise.all([written(socket, bytes), closed(socket)]);

/** Sends the bytes, and neither reads nor closes. A server may stop reading too, so the wait has an end. */
export const abandoned =
  (bytes: Buffer | string): Visit =>
  (socket) =>
    Promise.race([written(socket, bytes), pause(200)]);

function tlsOptions(pair: Pair | undefined): tls.ConnectionOptions {
  const secureContext = tls.createSecureContext({ ...pair, ciphers: "DEFAULT@SECLEVEL=0" });
  return { secureContext, rejectUnauthorized: false, ALPNProtocols: ["http/1.1"] };
}

/** Throws if the server serves this client. */
export function handshake(pair: Pair | undefined): Visit {
  const options = tlsOptions(pair);
  return async (socket) => {
    let answer = "";
    const secure = tls.connect({ ...options, socket }).on("error", () => undefined);
    secure.on("data", (bytes) => {
      answer += bytes;
    });
    secure.write("GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    await closed(secure);
    if (answer.startsWith("HTTP/1.1 200")) throw new Error("a stranger was served");
  };
}

/** Sends its hello. With a pair, it also sends all of its second flight but the last byte. */
export function halfHandshake(pair?: Pair): Visit {
  const options = tlsOptions(pair);
  return (socket) =>
    new Promise((resolve) => {
      let flights = 0;
      const wire = new Duplex({
        read: () => undefined,
        writev(chunks, done) {
          const flight = Buffer.concat(chunks.map(({ chunk }) => chunk));
          if (++flights === 1) socket.write(flight);
          else socket.write(flight.subarray(0, -1), resolve);
          done();
        },
      });
      const secure = tls.connect({ ...options, socket: wire }).on("error", () => undefined);
      socket.on("data", (bytes) => (pair === undefined ? resolve(undefined) : wire.push(bytes)));
      socket.once("close", () => resolve(secure.destroy()));
    });
}

/** A hello that announces 128 KB, in records of 16 KB, without its end. */
export function endlessHello(): Buffer {
  const record = Buffer.concat([Buffer.from("1603014000", "hex"), Buffer.alloc(16384)]);
  const records = Buffer.concat(Array(7).fill(record));
  records.write("0101f400", 5, "hex");
  return records;
}

export const http1 = (line: string, fields: readonly string[] = [], body = ""): string =>
  `${[`${line} HTTP/1.1`, "Host: x", ...fields].join("\r\n")}\r\n\r\n${body}`;

type Field = [string, string];
const frameBytes = 16384;
const { data, headers, settings, continuation } = FrameType;
const { endStream, endHeaders } = Flag;

/** Only the last frame gets `lastFlags`. */
function framesOf(types: [number, number], id: number, bytes: Buffer, lastFlags: number): Buffer[] {
  const count = Math.ceil(bytes.length / frameBytes);
  return Array.from({ length: count }, (_, i) => {
    const payload = bytes.subarray(i * frameBytes, (i + 1) * frameBytes);
    return frame(types[i === 0 ? 0 : 1], i === count - 1 ? lastFlags : 0, id, payload);
  });
}

export interface Stream {
  readonly fields: readonly Field[];
  readonly body?: Buffer;
  /** What the client leaves unfinished. */
  readonly lacks?: "end of headers" | "end of stream";
}

/** An HTTP/2 connection with so many equal streams. */
export function http2({ fields, body, lacks }: Stream, streams = 1): Buffer {
  const block = headerBlock(fields);
  const ids = Array.from({ length: streams }, (_, i) => 2 * i + 1);
  const frames = ids.flatMap((id) => [
    ...framesOf([headers, continuation], id, block, lacks === "end of headers" ? 0 : endHeaders),
    ...framesOf([data, data], id, body ?? Buffer.of(), 0),
    ...(lacks === undefined ? [frame(data, endStream, id, Buffer.of())] : []),
  ]);
  return Buffer.concat([preface, frame(settings, 0, 0, Buffer.of()), ...frames]);
}

export const callFields = (method: string, ...more: Field[]): Field[] => [
  ...requestFields(`/etcdserverpb.${method}`),
  ...more,
];

export const pageFields = (method: string, path: string, ...more: Field[]): Field[] => [
  [":method", method],
  [":scheme", "http"],
  [":path", path],
  [":authority", "x"],
  ...more,
];

/** Header fields of about so many bytes. */
export const padding = (bytes: number): Field[] =>
  Array.from({ length: Math.ceil(bytes / 150) }, (_, i) => [`x-${i}`, "x".repeat(112)]);

export const login = (name: string, password: string): Stream => ({
  fields: callFields("Auth/Authenticate"),
  body: grpcMessage(rpcpb.encodeAuthenticateRequest({ name, password })),
});

export const put = (token: string, valueBytes: number): Stream => ({
  fields: callFields("KV/Put", ["token", token]),
  body: grpcMessage(
    rpcpb.encodePutRequest(
      rpcpb.newPutRequest({ key: Buffer.from("k"), value: Buffer.alloc(valueBytes) }),
    ),
  ),
});
