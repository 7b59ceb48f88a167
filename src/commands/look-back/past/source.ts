// Reads the value of --from or --to.

import { existsSync } from "node:fs";
import { badArgs } from "../../../cli/index.ts";
import { localZone } from "../../../io/index.ts";
import { goQuote } from "../../../lib/text/go-quote.ts";
import { isRelative, parseMoment, utcText } from "../../../lib/text/moment.ts";
import type { Source } from "./types.ts";

export const sourceForms =
  "a revision, a time, a duration ago, backup:KEY, backup:newest, a snapshot file or now";

/** `note` gets what was assumed about a time. Throws CommandError. */
export function parseSource(flag: string, text: string, note: (text: string) => void): Source {
  if (text === "") throw badArgs(`set --${flag} to ${sourceForms}`);
  if (text === "now") return { kind: "now" };
  if (/^\d+$/.test(text)) {
    const revision = Number(text);
    if (revision > 0 && Number.isSafeInteger(revision)) return { kind: "revision", revision };
    throw badArgs(`--${flag}=${text} is not a revision: the first one is 1`);
  }
  if (/^backup:./.test(text)) return { kind: "backup", key: text.slice("backup:".length) };
  // A snapshot may be named after its time.
  if (!isRelative(text) && existsSync(text)) return { kind: "file", path: text };
  const moment = parseMoment(text, Date.now(), localZone(process.env));
  if ("ms" in moment) {
    const time = utcText(moment.ms);
    if (moment.text !== time) note(`--${flag} means ${moment.text}.`);
    return { kind: "time", time };
  }
  if (/^(\d|\w{3},? )[\w:.,+ -]*$/.test(text) && !/\.[a-z]+$/.test(text)) {
    throw badArgs(`--${flag}: ${moment.problem}`);
  }
  throw badArgs(`there is no file ${goQuote(text)}: set --${flag} to ${sourceForms}`);
}
