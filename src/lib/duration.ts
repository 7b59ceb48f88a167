// Parses and formats durations in Go's syntax, and parses periods, which also have days and weeks.

/** Nanoseconds per unit, as Go's time.ParseDuration knows them. */
const units: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  μs: 1e3,
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};

/** Parses a duration such as `1.5s` or `2m30s` into milliseconds. Undefined if it is invalid. */
export function parseDuration(text: string): number | undefined {
  if (text === "0") return 0;
  const match = /^([+-]?)((?:\d+\.?\d*|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+$/.exec(text);
  if (match === null) return undefined;
  let ns = 0;
  for (const part of text.matchAll(/(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g)) {
    ns += Number(part[1]) * (units[part[2] as string] as number);
  }
  return (match[1] === "-" ? -ns : ns) / 1e6;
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
