// The stages of a test run, cheapest first. A test file's folder decides its stage.

import { globSync } from "node:fs";
import { root } from "../../rigs/checkout.ts";
import { buildTools, execute } from "../../rigs/commands.ts";
import { check, goObstacle, installPackages } from "./commands.ts";
import { runE2eFiles } from "./e2e-files.ts";
import type { Job } from "./pool.ts";
import type { Run } from "./run.ts";
import { type Size, sizesUpTo } from "./sizes.ts";
import { runEtcdSuite } from "./suite.ts";
import { jobsOf } from "./test-files.ts";

export interface Stage {
  readonly name: string;
  /** The files that the stage starts in the largest size. */
  readonly files: readonly string[];
  /** Test files that `files` import. Each can also run alone. */
  readonly importedFiles?: readonly string[];
  /** Only a stage without files has a size of its own. */
  readonly size?: Size;
  /** Builds and installs what the stage needs, and returns the work for these files. */
  prepare(files: readonly string[], run: Run): Promise<Job[]>;
}

/** Go programs of e2e/tools, and Debian packages. A test that lacks a package skips itself. */
interface Needs {
  readonly tools?: readonly string[];
  readonly packages?: readonly string[];
}

const slowFolders = ["sim", "compat", "process", "charts", "kube"];

/** The product's tests are in the first folder. Each tool has its tests beside it. */
const testFolders = "{test,bench/test,e2e/demo/test,tools/*/test}";

function findFiles(pattern: string, exclude: readonly string[] = []): string[] {
  return globSync(pattern, { cwd: root, exclude: ["**/node_modules", ...exclude] }).sort();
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

const unit: Stage = {
  name: "unit",
  files: findFiles(
    `${testFolders}/**/*.test.ts`,
    slowFolders.map((name) => `${testFolders}/${name}/**`),
  ),
  prepare: async (files, run) => jobsOf(files, run, 5),
};

/**
 * The stage of the test folders' subfolder `name`. `bySize` has what the files of each size need,
 * which for `quick` must be nothing. Without Go, each file is skipped, unless `runsWithoutGo`
 * leaves that to its tests.
 */
function ofFolder(
  name: string,
  bySize: Partial<Record<Size, Needs>> & { readonly quick?: never },
  { runsWithoutGo = false, pattern = "**/*.test.ts", timeoutMinutes = 10 } = {},
): Stage {
  const prepare = async (files: readonly string[], run: Run): Promise<Job[]> => {
    const { size, tally } = run;
    const needs = sizesUpTo(size).map((it) => bySize[it] ?? {});
    const tools = needs.flatMap((it) => it.tools ?? []);
    const obstacle = tools.length > 0 ? await goObstacle() : undefined;
    if (obstacle !== undefined && !runsWithoutGo) {
      for (const file of files) tally.skip(file, obstacle);
      return [];
    }
    if (!run.buildsOnDemand) {
      if (tools.length > 0 && obstacle === undefined) await buildTools(tools);
      await installPackages(needs.flatMap((it) => it.packages ?? []));
    }
    return jobsOf(files, run, timeoutMinutes);
  };
  const folder = `${testFolders}/${name}`;
  const started = findFiles(`${folder}/${pattern}`);
  const importedFiles = findFiles(`${folder}/**/*.test.ts`).filter((it) => !started.includes(it));
  return { name, files: started, importedFiles, prepare };
}

/** Why the test cluster cannot run on this machine. Undefined if it can. */
async function clusterObstacle(): Promise<string | undefined> {
  const { code, output } = await execute(["bash", "e2e/cluster/check-machine.sh"]);
  return code === 0 ? undefined : output.trim().replaceAll("\n", " ");
}

async function prepareE2e(files: readonly string[], run: Run): Promise<Job[]> {
  const { size, tally } = run;
  const obstacle = await clusterObstacle();
  if (obstacle !== undefined) {
    for (const file of files) tally.skip(file, obstacle);
    return [];
  }
  if (size === "all")
    await installPackages(["age", "prometheus", "jsonnet", "openssl", "golang-cfssl"]);
  return [firstJob("e2e", run, () => runE2eFiles(files, run))];
}

export const stages: readonly Stage[] = [
  {
    name: "static",
    files: [],
    size: "quick",
    prepare: async (_files, run) => [firstJob("static", run, runStatic)],
  },
  unit,
  // It gets only the time that the test cluster leaves.
  ofFolder("sim", {}, { timeoutMinutes: 60 }),
  ofFolder("compat", {
    ci: {
      tools: [
        "etcd",
        "etcd34",
        "etcd35-early",
        "etcd35",
        "etcd36",
        "versitygw",
        "fake-gcs-server",
        "azurite",
        "tls-peer",
      ],
    },
    all: {
      tools: ["h2spec", "clientv2", "clientv3", "k8s", "flux-apply"],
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
      ci: { tools: ["etcd", "porcupine"] },
      all: {
        tools: ["etcd34", "etcd35-early", "etcd35", "etcd36", "coredns", "k8s"],
        packages: ["libfaketime", "age", "zstd", "python3-pip", "openssl", "xfsprogs"],
      },
    },
    { runsWithoutGo: true },
  ),
  {
    name: "suite",
    files: [],
    size: "all",
    prepare: async (_files, run) => [firstJob("suite", run, runEtcdSuite)],
  },
  ofFolder("charts", { ci: { tools: ["helm", "promrules"], packages: ["prometheus"] } }),
  ofFolder(
    "kube",
    {
      ci: { tools: ["etcd", "k8s", "cert-manager", "helm", "bench"] },
      all: { tools: ["k8s-oldest", "k8s-next"], packages: ["age"] },
    },
    // An API server is slow to start, so each of these files runs many files of the subfolders.
    { pattern: "*.test.ts" },
  ),
  { name: "e2e", files: findFiles("e2e/**/*.e2e.ts"), prepare: prepareE2e },
];
