// Parses and formats durations in Go's syntax, and parses periods, which also have days and weeks.

/** Nanoseconds per unit, as Go's time.ParseDuration knows them. */
const units: ReadonlyMap<string, number> = new Map(
  Object.entries({ ns: 1, us: 1e3, µs: 1e3, μs: 1e3, ms: 1e6, s: 1e9, m: 60e9, h: 3600e9 }),
);

/** Parses a duration such as `1.5s` or `2m30s` into milliseconds. Returns Go's error text if it is invalid. */
export function durationOrError(text: string): number | string {
  const error = (what: string): string => `time: ${what} duration ${JSON.stringify(text)}`;
  let rest = text.replace(/^[+-]/, "");
  if (rest === "0") return 0;
  let ns = 0;
  do {
    const [part, count, unit = ""] = /^(\d+\.?\d*|\.\d+)([^\d.]*)/.exec(rest) ?? [];
    if (part === undefined) return error("invalid");
    const factor = units.get(unit);
    if (factor === undefined)
      return error(unit === "" ? "missing unit in" : `unknown unit ${JSON.stringify(unit)} in`);
    ns += Number(count) * factor;
    rest = rest.slice(part.length);
  } while (rest !== "");
  return (text.startsWith("-") ? -ns : ns) / 1e6;
}

/** In milliseconds. Undefined if the duration is invalid. */
export function parseDuration(text: string): number | undefined {
  const ms = durationOrError(text);
  return typeof ms === "number" ? ms : undefined;
}

/** A period in Go's syntax: `1w12h` becomes `168h12h`. A text without days and weeks stays as it is. */
export const inHours = (period: string): string =>
  period.replace(
    /(?<![\d.])(\d+\.?\d*|\.\d+)([dw])/g,
    (_part, count, unit) => `${Number(count) * (unit === "d" ? 24 : 168)}h`,
  );

/** Like `parseDuration`, with the further units `d` (24 hours) and `w` (7 days). */
export const parsePeriod = (text: string): number | undefined => parseDuration(inHours(text));

/** A duration as Go prints it: `1h2m3.5s`, `2.875559ms`, `12µs`. */
export function formatDuration(nanoseconds: number): string {
  if (nanoseconds < 0) return `-${formatDuration(-nanoseconds)}`;
  if (nanoseconds === 0) return "0s";
  if (nanoseconds < 1e3) return `${nanoseconds}ns`;
  if (nanoseconds < 1e6) return `${decimal(nanoseconds, 1e3)}µs`;
  if (nanoseconds < 1e9) return `${decimal(nanoseconds, 1e6)}ms`;
  const minutes = Math.floor(nanoseconds / 60e9);
  const seconds = `${decimal(nanoseconds - minutes * 60e9, 1e9)}s`;
  if (minutes === 0) return seconds;
  if (minutes < 60) return `${minutes}m${seconds}`;
  return `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`;
}

/** Milliseconds as Go prints a duration. */
export const formatMs = (ms: number): string => formatDuration(Math.round(ms * 1e6));

/** `value / unit` without trailing zeros, exact. */
function decimal(value: number, unit: number): string {
  const whole = Math.floor(value / unit);
  const rest = Math.round(value - whole * unit);
  if (rest === 0) return `${whole}`;
  const digits = String(rest)
    .padStart(String(unit).length - 1, "0")
    .replace(/0+$/, "");
  return `${whole}.${digits}`;
}
