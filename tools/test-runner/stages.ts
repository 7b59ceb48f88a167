// The stages of a test run, cheapest first. A test file's folder decides its stage.

import { globSync } from "node:fs";
import { root } from "../../rigs/checkout.ts";
import { buildTools, execute } from "../../rigs/commands.ts";
import { check, goObstacle, installPackages } from "./commands.ts";
import { runE2eFiles } from "./e2e-files.ts";
import type { Job } from "./pool.ts";
import type { Run } from "./run.ts";
import { includes, type Size, sizesUpTo } from "./sizes.ts";
import { runEtcdSuite } from "./suite.ts";
import { jobsOf } from "./test-files.ts";

export interface Stage {
  readonly name: string;
  /** The files that the stage starts in the largest size. */
  readonly files?: readonly string[];
  hasTests(size: Size): boolean;
  /** Builds and installs what the stage needs, and returns its work. */
  prepare(run: Run): Promise<Job[]>;
}

/** Go programs of e2e/tools, and Debian packages. A test that lacks a package skips itself. */
interface Needs {
  readonly tools?: readonly string[];
  readonly packages?: readonly string[];
}

const slowFolders = ["sim", "compat", "process", "charts", "kube"];

/** The product's tests are in the first folder. Each tool has its tests beside it. */
const testFolders = "{test,bench/test,e2e/demo/test,tools/*/test}";

/** A stage of the files that match `patterns`. `prepare` gets those of the run's size. */
function ofFiles(
  name: string,
  patterns: { readonly include: string[]; readonly exclude?: string[] },
  prepare: (files: string[], run: Run) => Promise<Job[]>,
): Stage {
  const exclude = ["**/node_modules", ...(patterns.exclude ?? [])];
  const all = globSync(patterns.include, { cwd: root, exclude }).sort();
  const filesOf = (size: Size): string[] => all.filter((file) => includes(size, file));
  return {
    name,
    files: all,
    hasTests: (size) => filesOf(size).length > 0,
    prepare: (run) => prepare(filesOf(run.size), run),
  };
}

/** A job that starts before all others. */
const firstJob = (name: string, run: Run, work: (run: Run) => Promise<void>): Job => ({
  seconds: Number.MAX_SAFE_INTEGER,
  async run() {
    if (!run.signal.aborted) await work(run).catch((error) => run.tally.fail(name, String(error)));
  },
});

async function runStatic({ tally }: Run): Promise<void> {
  await check(tally, "types (tsc)", ["node_modules/.bin/tsc", "--noEmit"]);
  await check(tally, "lint and format (biome)", ["node_modules/.bin/biome", "check", "."]);
}

const unit = ofFiles(
  "unit",
  {
    include: [`${testFolders}/**/*.test.ts`],
    exclude: slowFolders.map((name) => `${testFolders}/${name}/**`),
  },
  async (files, run) => jobsOf(files, run, 5),
);

/**
 * The stage of the test folders' subfolder `name`. `bySize` has what the files of each size need.
 * Without Go, each file is skipped, unless `runsWithoutGo` leaves that to its tests.
 */
function ofFolder(
  name: string,
  bySize: Partial<Record<Size, Needs>>,
  { runsWithoutGo = false, pattern = "**/*.test.ts", timeoutMinutes = 10 } = {},
): Stage {
  const include = [`${testFolders}/${name}/${pattern}`];
  return ofFiles(name, { include }, async (files, run) => {
    const { size, tally } = run;
    const needs = sizesUpTo(size).map((it) => bySize[it] ?? {});
    const tools = needs.flatMap((it) => it.tools ?? []);
    const obstacle = tools.length > 0 ? await goObstacle() : undefined;
    if (obstacle !== undefined && !runsWithoutGo) {
      for (const file of files) tally.skip(file, obstacle);
      return [];
    }
    if (tools.length > 0 && obstacle === undefined) await buildTools(tools);
    await installPackages(needs.flatMap((it) => it.packages ?? []));
    return jobsOf(files, run, timeoutMinutes);
  });
}

/** Why the test cluster cannot run on this machine. Undefined if it can. */
async function clusterObstacle(): Promise<string | undefined> {
  const { code, output } = await execute(["bash", "e2e/cluster/check-machine.sh"]);
  return code === 0 ? undefined : output.trim().replaceAll("\n", " ");
}

async function prepareE2e(files: string[], run: Run): Promise<Job[]> {
  const { size, tally } = run;
  const obstacle = await clusterObstacle();
  if (obstacle !== undefined) {
    for (const file of files) tally.skip(file, obstacle);
    return [];
  }
  if (size === "all") await installPackages(["prometheus", "jsonnet", "openssl", "golang-cfssl"]);
  return [firstJob("e2e", run, () => runE2eFiles(files, run))];
}

export const stages: readonly Stage[] = [
  {
    name: "static",
    hasTests: () => true,
    prepare: async (run) => [firstJob("static", run, runStatic)],
  },
  unit,
  // It gets only the time that the test cluster leaves.
  ofFolder("sim", {}, { timeoutMinutes: 60 }),
  ofFolder("compat", {
    quick: { tools: ["etcd"] },
    ci: {
      tools: [
        "etcd34",
        "etcd35-early",
        "etcd35",
        "etcd36",
        "versitygw",
        "fake-gcs-server",
        "azurite",
      ],
    },
    all: {
      tools: ["h2spec", "clientv2", "clientv3", "k8s"],
      packages: [
        "zsh",
        "fish",
        "python3-etcd",
        "tinyproxy",
        "openssl",
        "golang-cfssl",
        "dnsmasq-base",
        "iproute2",
      ],
    },
  }),
  ofFolder(
    "process",
    {
      quick: { tools: ["etcd", "porcupine"] },
      all: {
        tools: ["etcd34", "etcd35-early", "etcd35", "etcd36", "coredns"],
        packages: ["libfaketime", "age", "zstd", "python3-pip", "openssl"],
      },
    },
    { runsWithoutGo: true },
  ),
  {
    name: "suite",
    hasTests: (size) => size === "all",
    prepare: async (run) => [firstJob("suite", run, runEtcdSuite)],
  },
  ofFolder("charts", { ci: { tools: ["helm", "promrules"], packages: ["prometheus"] } }),
  ofFolder(
    "kube",
    {
      ci: { tools: ["etcd", "k8s", "cert-manager", "helm", "bench"] },
      all: { tools: ["k8s-oldest"] },
    },
    // An API server is slow to start, so each of these files runs many files of the subfolders.
    { pattern: "*.test.ts" },
  ),
  ofFiles("e2e", { include: ["e2e/*.e2e.ts"] }, prepareE2e),
];
