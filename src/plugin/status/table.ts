/** Text for terminals: tables, ages and sizes as kubectl prints them. */
import { binarySize } from "../../lib/text/sizes.ts";

export { table } from "../../lib/text/table.ts";

/** A document of `-o json`. It has one line, so that `--watch` prints one document a line. */
export const jsonLine = (document: object): string => `${JSON.stringify(document)}\n`;

/** Indents every non-empty line. */
export const indent = (text: string): string => text.replace(/^(?=.)/gm, "  ");

const day = 86_400;

/** Formats a duration, such as `45s`, `2m30s`, `12m`, `5h` or `3d`. */
export function ago(seconds: number): string {
  const s = Math.max(0, Math.round(seconds));
  if (s < 120) return `${s}s`;
  if (s < 600) return s % 60 === 0 ? `${s / 60}m` : `${Math.floor(s / 60)}m${s % 60}s`;
  if (s < 2 * 3600) return `${Math.floor(s / 60)}m`;
  if (s < 2 * day) return `${Math.floor(s / 3600)}h`;
  return `${Math.floor(s / day)}d`;
}

/** Formats the time since an RFC 3339 timestamp, if there is one. */
export function age(time: string | undefined, nowMs: number): string | undefined {
  return time === undefined ? undefined : ago((nowMs - Date.parse(time)) / 1000);
}

export const size = (bytes: number | undefined): string | undefined =>
  bytes === undefined ? undefined : binarySize(bytes);
