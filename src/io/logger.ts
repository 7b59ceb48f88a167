// The Logger port: one line per event, in etcd's JSON or console format.

import type { Fields, Logger, LogLevel } from "../ports/index.ts";
import { openLogOutputs } from "./log-output.ts";

type LogFormat = "json" | "console";

export interface LoggerOptions {
  /** Lines below this level are dropped; default "info". */
  readonly level?: LogLevel;
  /** etcd's --log-format; default "json". */
  readonly format?: LogFormat;
  /** Takes whole lines with their newline; default: standard error, in order and unbuffered. */
  readonly write?: (line: string) => void;
  /** Wall clock in milliseconds since the epoch; default Date.now. */
  readonly wallMs?: () => number;
}

/** The logger of a whole program. `fatal` is for the reason why it exits, and does not exit itself. */
export interface ProgramLogger extends Logger {
  level: LogLevel;
  fatal(msg: string, fields?: Fields): void;
}

const levelRank: Readonly<Record<LogLevel, number>> = {
  debug: 0,
  info: 1,
  warn: 2,
  error: 3,
  fatal: 4,
};

/**
 * JSON lines have etcd's keys (client/pkg/logutil/zap.go) in this order: level, ts, caller (if
 * given as a field), msg, other fields. A bigint is printed as a decimal string, an error as its
 * message, and a byte array as its length only. `level` can be changed at run time.
 */
export function createLogger(options: LoggerOptions = {}): ProgramLogger {
  const write = options.write ?? openLogOutputs(["default"], undefined);
  const wallMs = options.wallMs ?? Date.now;
  const render = options.format === "console" ? consoleLine : jsonLine;
  const state = { level: options.level ?? "info" };

  const make = (bound: Fields): ProgramLogger => {
    const log = (level: LogLevel, msg: string, fields?: Fields): void => {
      if (levelRank[level] < levelRank[state.level]) return;
      write(render(level, timestamp(wallMs()), msg, fields ? { ...bound, ...fields } : bound));
    };
    return {
      debug: (msg, fields) => log("debug", msg, fields),
      info: (msg, fields) => log("info", msg, fields),
      warn: (msg, fields) => log("warn", msg, fields),
      error: (msg, fields) => log("error", msg, fields),
      fatal: (msg, fields) => log("fatal", msg, fields),
      child: (fields) => make({ ...bound, ...fields }),
      get level() {
        return state.level;
      },
      set level(level) {
        state.level = level;
      },
    };
  };
  return make({});
}

/** As etcd writes it: 2026-11-22T11:15:00.123456Z; JavaScript's clock has no microseconds. */
function timestamp(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, -1)}000Z`;
}

function jsonLine(level: LogLevel, ts: string, msg: string, fields: Fields): string {
  const { caller, ...rest } = fields;
  const head: Record<string, unknown> = { level, ts };
  if (caller !== undefined) head["caller"] = caller;
  return `${stringify({ ...head, msg, ...rest })}\n`;
}

function consoleLine(level: LogLevel, ts: string, msg: string, fields: Fields): string {
  const { caller, ...rest } = fields;
  const columns = [ts, level.toUpperCase()];
  if (caller !== undefined) columns.push(String(caller));
  columns.push(msg);
  if (Object.keys(rest).length > 0) columns.push(stringify(rest));
  return `${columns.join("\t")}\n`;
}

/** Never throws. If a field cannot be serialized, the line is logged without its fields. */
function stringify(record: Record<string, unknown>): string {
  try {
    return JSON.stringify(record, printable);
  } catch (error) {
    return JSON.stringify({
      level: record["level"],
      ts: record["ts"],
      msg: record["msg"],
      unprintable: String(error),
    });
  }
}

function printable(this: unknown, key: string, value: unknown): unknown {
  // Buffer.toJSON runs before the replacer, so read the original value from the parent object.
  const own = (this as Record<string, unknown>)[key];
  if (own instanceof Uint8Array) return `(${own.byteLength} bytes)`;
  if (typeof value === "bigint") return value.toString();
  if (value instanceof Error) return value.message;
  if (value instanceof Map) return Object.fromEntries(value);
  if (value instanceof Set) return [...value];
  return value;
}
