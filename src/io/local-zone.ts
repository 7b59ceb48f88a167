// Finds the time zone that `date` would use. Intl's own choice misreads several forms of TZ.

import { spawnSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import type { LocalZone } from "../lib/text/moment.ts";
import { quoted } from "../lib/text/quoted.ts";

/** POSIX's form without summer time, such as JST-9 or <+0330>-3:30. */
const fixedOffset = /^(?:[A-Za-z]{3,}|<[\w+-]{3,}>)([+-]?)(\d\d?)(?::(\d\d))?$/;

export function localZone(env: NodeJS.ProcessEnv): LocalZone {
  const { TZ, TZDIR } = env;
  const folder = TZDIR || "/usr/share/zoneinfo";
  const zone =
    TZ === undefined
      ? new Intl.DateTimeFormat().resolvedOptions().timeZone
      : zoneOf(TZ.replace(/^:/, ""), folder);
  if (zone !== undefined && isKnown(zone)) {
    const hasRules = existsSync(resolve(folder, zone));
    return hasRules ? { name: zone, offsetAt: (ms) => offsetByDate(ms, env) } : zone;
  }
  const why = TZ === undefined ? "this machine's is unknown" : `TZ=${quoted(TZ)} names none`;
  return {
    problem: `has no time zone, and ${why}: add one, such as Z or +01:00, or set TZ to a name such as Europe/Berlin`,
  };
}

/** Undefined if the machine has no `date`. GNU's and BusyBox's take a moment with -d, and BSD's with -r. */
function offsetByDate(ms: number, env: NodeJS.ProcessEnv): string | undefined {
  const seconds = Math.floor(ms / 1000);
  const moment = process.platform === "linux" ? ["-d", `@${seconds}`] : ["-r", `${seconds}`];
  const { stdout } = spawnSync("date", [...moment, "+%z"], {
    env,
    encoding: "utf8",
    timeout: 5000,
  });
  return /^[+-]\d{4}$/m.exec(stdout ?? "")?.[0];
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
