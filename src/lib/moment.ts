// Reads a moment of the past as a person writes it.

import { parseDuration } from "./duration.ts";
import { quoted } from "./quoted.ts";

export interface Moment {
  readonly ms: number;
  /** The UTC time and what was assumed to get it, for the person to check. */
  readonly text: string;
}

const written =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)? ?(Z|UTC|[+-](?:[01]\d|2[0-3]):[0-5]\d)?$/i;

const dayMs = 86_400_000;

/** RFC 3339 in UTC, with milliseconds only if there are any. */
export const utcText = (ms: number): string => new Date(ms).toISOString().replace(".000Z", "Z");

/**
 * Reads `10m` (that long before `nowMs`), `2026-12-26 14:05` (in `zone`)
 * or RFC 3339. Returns a message for anything else, for the future, and for a local time that a change
 * of the clocks skips or repeats.
 */
export function parseMoment(
  text: string,
  nowMs: number,
  zone: string,
): Moment | { readonly problem: string } {
  const found = readAgo(text.trim(), nowMs) ?? readDate(text.trim(), zone);
  if (typeof found === "string") return { problem: `${quoted(text)} ${found}` };
  if (found.ms <= nowMs) return found;
  return { problem: `${quoted(text)} is in the future: it means ${found.text}` };
}

function readAgo(text: string, nowMs: number): Moment | string | undefined {
  const agoMs = parseDuration(text);
  if (agoMs === undefined) return undefined;
  if (agoMs <= 0 || agoMs > nowMs) return "is no time of the past: 10m means ten minutes ago";
  const ms = Math.floor(nowMs - agoMs);
  return { ms, text: `${utcText(ms)} (${text} ago by this machine's clock)` };
}

function readDate(text: string, zone: string): Moment | string {
  const [, date, minute, second = "00", fraction = "", offset] = written.exec(text) ?? [];
  const wall = `${date}T${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}`;
  const wallMs = Date.parse(`${wall}Z`);
  // Date.parse takes 30 February for a day in March.
  if (!(wallMs >= 0) || new Date(wallMs).toISOString() !== `${wall}Z`) {
    return 'is not a time: write "2026-12-26 14:05", 2026-12-26T14:05:30Z, or 10m for ten minutes ago';
  }
  if (offset !== undefined) {
    const ms = /^[+-]/.test(offset) ? Date.parse(`${wall}${offset}`) : wallMs;
    return { ms, text: utcText(ms) };
  }
  // The clocks change at most once within two days, so these are all offsets that can apply.
  const offsets = new Set([wallMs - dayMs, wallMs + dayMs].map((ms) => offsetMs(ms, zone)));
  const [ms, other] = [...offsets]
    .map((it) => wallMs - it)
    .filter((it) => it + offsetMs(it, zone) === wallMs);
  if (ms === undefined) return `does not exist in ${zone}, because the clocks were put forward`;
  if (other !== undefined) {
    return `occurs twice in ${zone}, because the clocks were put back: write ${utcText(ms)} or ${utcText(other)}`;
  }
  return { ms, text: `${utcText(ms)} (${text} in the time zone ${zone})` };
}

/** How far the zone's clocks are ahead of UTC at this moment. */
function offsetMs(ms: number, timeZone: string): number {
  const name = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" }).format(
    ms,
  );
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(name) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}
