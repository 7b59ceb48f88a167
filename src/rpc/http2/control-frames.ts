/** Builds connection-level frames: SETTINGS, PING and GOAWAY. */
import type { RpcLimits } from "../server/limits/limits.ts";
import {
  type ErrorCode,
  FrameType,
  frameHeaderBytes,
  putFrameHeader,
  putUint32,
  Setting,
} from "./wire.ts";

/** A limit of this size or more is not announced. */
const unlimited = 2 ** 31 - 1;

/** A frame on stream 0. */
export function frameOf(type: number, flags: number, payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(frameHeaderBytes + payload.length);
  frame.set(payload, putFrameHeader(frame, 0, payload.length, type, flags, 0));
  return frame;
}

/** The server's initial SETTINGS (RFC 9113 section 6.5.2). */
export function settingsFrame(limits: RpcLimits, isAway: boolean): Uint8Array {
  const { concurrentStreams, headerListBytes, streamWindowBytes } = limits;
  const pairs = [
    ...(concurrentStreams < unlimited ? [[Setting.maxConcurrentStreams, concurrentStreams]] : []),
    [Setting.initialWindowSize, streamWindowBytes],
    [Setting.maxHeaderListSize, headerListBytes],
    ...(isAway ? [[Setting.away, 1]] : []),
  ] as [name: number, value: number][];
  const payload = Buffer.alloc(6 * pairs.length);
  pairs.forEach(([name, value], i) => {
    payload.writeUInt16BE(name, 6 * i);
    putUint32(payload, 6 * i + 2, value);
  });
  return frameOf(FrameType.settings, 0, payload);
}

/** A GOAWAY frame with `message` as its debug data. */
export function goAwayFrame(lastId: number, code: ErrorCode, message: string): Uint8Array {
  const text = Buffer.from(message, "latin1");
  const payload = Buffer.alloc(8 + text.length);
  putUint32(payload, 0, lastId);
  putUint32(payload, 4, code);
  text.copy(payload, 8);
  return frameOf(FrameType.goAway, 0, payload);
}
