// `npm run search`: looks for unknown faults with seeds that have never run. It is no part of the tests,
// because what it finds is seldom caused by the change at hand.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { root } from "../../rigs/checkout.ts";
import { obstacle } from "../../rigs/machine/loop-disk.ts";
import { goObstacle } from "./commands.ts";
import { say, Tally } from "./tally.ts";

interface Search {
  /** Its weight in the time budget. */
  readonly share: number;
  readonly args: (seconds: number) => string[];
  /** The file that gets a failing seed. */
  readonly fixedIn?: string;
}

const simulated = (share: number, fixedIn: string, ...flags: string[]): Search => ({
  share,
  args: (seconds) => ["test/sim/cli.ts", `--seconds=${seconds}`, ...flags],
  fixedIn: `test/sim/${fixedIn}`,
});

const searches: Readonly<Record<string, Search>> = {
  raft: simulated(1, "regressions.txt"),
  members: simulated(4, "regressions.txt", "--level=2"),
  progress: simulated(1, "progress.sweep.test.ts", "--level=progress"),
  backups: simulated(1, "backups/seeds.sweep.test.ts", "--level=backups"),
  switchovers: simulated(
    1,
    "backups/seeds.sweep.test.ts",
    "--level=backups",
    "--family=switchovers",
  ),
  damage: {
    share: 1,
    args: (seconds) => ["test/storage/damage/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/storage/damage/seeds.sweep.test.ts",
  },
  walk: {
    share: 1,
    args: (seconds) => ["test/process/walk/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/process/walk/walk.test.ts",
  },
  operator: {
    share: 1,
    args: (seconds) => ["test/operator/platform/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/operator/platform/seeds.sweep.test.ts",
  },
  pairs: {
    share: 1,
    args: (seconds) => ["test/operator/pair/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/operator/pair/seeds.sweep.test.ts",
  },
  advice: {
    share: 1,
    args: (seconds) => ["test/operator/advice/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/operator/advice/faults.sweep.test.ts",
  },
  manifests: {
    share: 1,
    args: (seconds) => ["test/operator/manifest/cli.ts", `--seconds=${seconds}`],
    fixedIn: "test/operator/manifest/seeds.sweep.test.ts",
  },
  fuzz: {
    share: 1,
    args: (seconds) => ["tools/test-runner/fuzz.ts", String(seconds)],
    fixedIn: "the last file above",
  },
  storm: {
    share: 3,
    args: (seconds) => ["tools/storm/cli.ts", `--minutes=${seconds / 60}`, "--keep=.out/storm"],
    fixedIn: "tools/storm/test/process/storm.test.ts",
  },
  "false-alarms": {
    share: 1,
    args: (seconds) => ["bench/sick/main.ts", `--calm-minutes=${Math.ceil(seconds / 60)}`],
  },
};

function readArguments(): { minutes: number; names: string[] } {
  const all = Object.keys(searches);
  const usage = `usage: npm run search -- [--minutes N] [${all.join("|")}]...`;
  if (process.argv.includes("--help")) {
    console.log(usage);
    process.exit(0);
  }
  try {
    const options = { minutes: { type: "string", default: "10" } } as const;
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const minutes = Number(values.minutes);
    const unknown = positionals.find((it) => !all.includes(it));
    if (unknown !== undefined) throw new Error(`no search called ${unknown}`);
    if (!(Number.isFinite(minutes) && minutes > 0))
      throw new Error(`--minutes needs a positive number, not "${values.minutes}"`);
    return { minutes, names: positionals.length > 0 ? positionals : all };
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`);
    process.exit(2);
  }
}

const { minutes, names } = readArguments();
const shares = names.reduce((sum, name) => sum + searches[name]!.share, 0);
const tally = new Tally();
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.once(signal, () => {
    stop.abort();
    process.exit(1);
  });
}
for (const name of names) {
  const { share, args, fixedIn } = searches[name]!;
  const needsDisks = ["storm", "false-alarms"].includes(name);
  const why =
    (needsDisks && obstacle()) || ((needsDisks || name === "walk") && (await goObstacle()));
  if (why) {
    tally.skip(name, why);
    continue;
  }
  const seconds = Math.ceil((60 * minutes * share) / shares);
  say(`${name}: searching for ${seconds} s`);
  const child = spawn(process.execPath, args(seconds), {
    cwd: root,
    signal: stop.signal,
    stdio: "inherit",
  });
  const [code] = await once(child, "exit");
  if (code === 0) tally.pass();
  else tally.fail(name, fixedIn ? `Keep the failed case as a test in ${fixedIn}.` : "See above.");
}
tally.report();
process.exitCode = tally.counts.failed > 0 ? 1 : 0;
