// Finds the time zone that `date` would use. Intl's own choice misreads several forms of TZ.

import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import type { LocalZone } from "../lib/moment.ts";
import { quoted } from "../lib/quoted.ts";

/** POSIX's form without summer time, such as JST-9 or <+0330>-3:30. */
const fixedOffset = /^(?:[A-Za-z]{3,}|<[\w+-]{3,}>)([+-]?)(\d\d?)(?::(\d\d))?$/;

export function localZone({ TZ, TZDIR }: NodeJS.ProcessEnv): LocalZone {
  const zone =
    TZ === undefined
      ? new Intl.DateTimeFormat().resolvedOptions().timeZone
      : zoneOf(TZ.replace(/^:/, ""), TZDIR || "/usr/share/zoneinfo");
  if (zone !== undefined && isKnown(zone)) return zone;
  const why = TZ === undefined ? "this machine's is unknown" : `TZ=${quoted(TZ)} names none`;
  return {
    problem: `has no time zone, and ${why}: add one, such as Z or +01:00, or set TZ to a name such as Europe/Berlin`,
  };
}

function zoneOf(name: string, folder: string): string | undefined {
  if (name === "" || name === "UTC") return "UTC";
  const path = resolve(folder, name);
  if (existsSync(path)) {
    const nameIn = (file: string) => /\/zoneinfo[^/]*\/(?:posix\/)?(.+)$/.exec(file)?.[1];
    return [path, realpathSync(path)].map(nameIn).find((it) => it !== undefined && isKnown(it));
  }
  const [, sign, hours, minutes = "00"] = fixedOffset.exec(name) ?? [];
  // POSIX counts hours west of Greenwich.
  if (hours !== undefined) return `${sign === "-" ? "+" : "-"}${hours.padStart(2, "0")}:${minutes}`;
  // A machine may lack the zones' files. Intl would also take `IST` or `asia/tokyo`, which mean UTC to `date`.
  return /^[A-Z]\w+\/[A-Z]/.test(name) && !existsSync(folder) ? name : undefined;
}

function isKnown(timeZone: string): boolean {
  try {
    new Intl.DateTimeFormat("en-US", { timeZone });
    return true;
  } catch {
    return false;
  }
}
