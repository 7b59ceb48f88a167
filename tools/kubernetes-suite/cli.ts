// Runs packages of Kubernetes' test/integration on Quoin and on etcd, and compares the outcomes.

import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../rigs/checkout.ts";
import { buildTools, execute, isInPath, killRunning } from "../../rigs/commands.ts";
import { packageQuoin } from "../../rigs/members/package-quoin.ts";
import {
  type Attempts,
  findings,
  type Package,
  repeats,
  type Store,
  stores,
  table,
  withoutPuts,
} from "./report.ts";
import { listTests, runTest } from "./run-test.ts";

const defaultPackages = ["etcd", "garbagecollector", "apiserver", "controlplane/transformation"];
const out = join(root, ".out", "kubernetes-suite");
const usage = `npm run test:kubernetes -- [--resume] [--tests REGEXP] [PACKAGE...]

  PACKAGE         a folder of Kubernetes' test/integration (default: ${defaultPackages.join(" ")})
  --tests REGEXP  run only the tests whose name matches
  --resume        keep earlier results, even of other sources, and run what is missing or has failed

The exit code is 1 after a failure or a difference, and 2 if the run did not finish.`;

interface Options {
  readonly pattern: RegExp;
  readonly bins: Record<Store, string>;
  readonly signal: AbortSignal;
}

async function build(name: string): Promise<string> {
  const built = await execute(["bash", "tools/kubernetes-suite/build.sh", name], {}, true);
  if (built.code !== 0) throw new Error(`could not build the package "${name}"`);
  return built.stdout.trim();
}

/** Returns the package's results so far, on both stores. */
async function runPackage(name: string, store: Store, options: Options): Promise<Package> {
  const { pattern, bins, signal } = options;
  const program = await build(name);
  const names = await listTests(program, bins.etcd);
  const folder = folderOf(name);
  fs.mkdirSync(folder, { recursive: true });
  const tests: Attempts[] = [];
  // One at a time, because many tests give the API server only ten seconds to start.
  for (const test of names) {
    const record = join(folder, `${test}.json`);
    const attempts: Attempts = fs.existsSync(record)
      ? JSON.parse(fs.readFileSync(record, "utf8"))
      : { Quoin: [], etcd: [] };
    tests.push(attempts);
    const isDone = attempts[store].some(({ outcome }) => outcome !== "failed");
    if (isDone || !pattern.test(test)) continue;
    const log = join(folder, `${test}.${store}.${attempts[store].length + 1}.log`);
    const result = await runTest({ program, test, store, bin: bins[store], log });
    signal.throwIfAborted();
    attempts[store].push(result);
    fs.writeFileSync(`${record}.part`, JSON.stringify(attempts));
    fs.renameSync(`${record}.part`, record);
    console.log(`${name} ${test}: ${result.outcome} on ${store} in ${result.seconds} s`);
  }
  return { name, tests };
}

function forgetResults(name: string, tests: RegExp): void {
  const cwd = folderOf(name);
  for (const file of fs.globSync("*", { cwd })) {
    if (tests.test(file.split(".")[0] as string)) fs.rmSync(join(cwd, file), { recursive: true });
  }
}

function folderOf(name: string): string {
  return join(out, `package-${name.replaceAll("/", "-")}`);
}

async function main(scratch: string, signal: AbortSignal): Promise<number> {
  const { values: flags, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      resume: { type: "boolean" },
      tests: { type: "string", default: "." },
      help: { type: "boolean" },
    },
  });
  if (flags.help) {
    console.log(usage);
    return 0;
  }
  if (!isInPath("curl")) throw new Error("curl is not on the PATH; install it");
  const pattern = new RegExp(flags.tests);
  const names = positionals.length > 0 ? positionals : defaultPackages;
  const [etcd] = (await buildTools(["etcd"])) as [string];
  const bins = { Quoin: await packageQuoin(scratch), etcd };
  if (!flags.resume) for (const name of names) forgetResults(name, pattern);
  const packages: Package[] = [];
  for (const store of stores) {
    for (const [index, name] of names.entries()) {
      packages[index] = await runPackage(name, store, { pattern, bins, signal });
    }
  }
  const found = packages.flatMap(findings);
  const notes = [...packages.flatMap(repeats), ...packages.flatMap(withoutPuts)];
  const lines = [table(packages), "", ...found, ...notes];
  console.log(`\n${lines.join("\n")}\nThe logs are in ${out}.`);
  if (!packages.some(({ tests }) => tests.some((attempts) => attempts.Quoin.length > 0))) {
    throw new Error(`no test matches --tests "${flags.tests}"; change it, or name another package`);
  }
  return found.length > 0 ? 1 : 0;
}

const stop = new AbortController();
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(name, () => {
    stop.abort(new Error("interrupted; continue with --resume"));
    // unshare ignores SIGTERM.
    killRunning("SIGKILL");
  });
}
const scratch = fs.mkdtempSync(join(tmpdir(), "kubernetes-suite-"));
try {
  process.exitCode = await main(scratch, stop.signal);
} catch (error) {
  console.error(`test:kubernetes: ${(error as Error).message}`);
  process.exitCode = 2;
} finally {
  fs.rmSync(scratch, { recursive: true, force: true });
}
