/** Text for terminals: tables, ages and sizes as kubectl prints them. */
import { binarySize } from "../../lib/text/sizes.ts";

export { table } from "../../lib/text/table.ts";

/** A document of `-o json`. It has one line, so that `--watch` prints one document a line. */
export const jsonLine = (document: object): string => `${JSON.stringify(document)}\n`;

/** Indents every non-empty line. */
export const indent = (text: string): string => text.replace(/^(?=.)/gm, "  ");

/** Indents all lines of a message but the first, which follows a label. */
export const hanging = (message: string, width: number): string =>
  message.replaceAll("\n", `\n${" ".repeat(width)}`);

const lineLengthMax = 120;

/** Gives each sentence of a long line its own line, and so cuts no command. Choices and quotations stay as they are. */
export const inShortLines = (text: string): string =>
  text.replace(/^(?!- | ).+/gm, (line) =>
    line.length > lineLengthMax ? line.replace(/(?<=\.) (?=[A-Z])/g, "\n") : line,
  );

/** A line with a label. Empty without a text. */
export const row = (name: string, text: string | false | undefined): string =>
  text ? `  ${name.padEnd(12)} ${hanging(text, 15)}\n` : "";

const day = 86_400;

/** Formats a duration, such as `45s`, `2m30s`, `12m`, `5h` or `3d`. */
export function durationText(seconds: number): string {
  const rounded = Math.max(0, Math.round(seconds));
  if (rounded < 120) return `${rounded}s`;
  if (rounded < 600)
    return rounded % 60 === 0 ? `${rounded / 60}m` : `${Math.floor(rounded / 60)}m${rounded % 60}s`;
  if (rounded < 2 * 3600) return `${Math.floor(rounded / 60)}m`;
  if (rounded < 2 * day) return `${Math.floor(rounded / 3600)}h`;
  return `${Math.floor(rounded / day)}d`;
}

/** Formats the time since an RFC 3339 timestamp, if there is one. */
export function age(time: string | undefined, nowMs: number): string | undefined {
  return time === undefined ? undefined : durationText((nowMs - Date.parse(time)) / 1000);
}

export const size = (bytes: number | undefined): string | undefined =>
  bytes === undefined ? undefined : binarySize(bytes);
