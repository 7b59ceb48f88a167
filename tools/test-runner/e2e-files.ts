// Which e2e files use the test cluster at the same time.

import { matchesGlob } from "node:path";
import { firstRelease, latestRelease } from "../../rigs/releases.ts";
import { removeCluster, startCluster } from "./cluster.ts";
import { runInOrder } from "./pool.ts";
import type { Run } from "./run.ts";
import { jobsOf } from "./test-files.ts";

/** Enough to keep two processors busy. More would only bring the tests nearer to their deadlines. */
const filesAtOnce = 3;

/** One round follows another. Its names are patterns below e2e/. A file that is not listed runs alone, after them. */
const rounds = [
  // Its `helm install` needs a Kubernetes on which Quoin was never installed.
  { names: "quickstart", hasOwnOperator: false },
  // These change nothing outside their namespace, and may kill their operator.
  {
    names: `backup/{backup,backup-copy,continuous,copy,disaster,found-again,long-work,point-in-time}
      backup/{restore-sizes,same-files} import/* members/{change,full-volumes,life,quorum-loss,refuse,scale}
      pairs/{certificates,open,password} tls/*
      helm hosting monitoring outside platform readme resource-quota users`,
    hasOwnOperator: true,
  },
  // These have two namespaces or no cluster, and leave the operator alone.
  { names: "kubernetes/kubeadm switchover/*", hasOwnOperator: false },
];

/**
 * The earlier commits that a file runs. Their images are built before the cluster starts, because a
 * build beside busy pods can take longer than a test allows a command.
 */
const commitsByFile: Readonly<Record<string, readonly string[]>> = {
  "e2e/pairs/upgrade.e2e.ts": [latestRelease],
  "e2e/upgrade.e2e.ts": [firstRelease, latestRelease],
  "e2e/users.e2e.ts": [latestRelease],
};

const roundOf = (file: string): (typeof rounds)[number] | undefined =>
  rounds.find(({ names }) =>
    names.split(/\s+/).some((it) => matchesGlob(file, `e2e/${it}.e2e.ts`)),
  );

/** Starts the test cluster, runs the files on it, and removes it. */
export async function runE2eFiles(files: readonly string[], run: Run): Promise<void> {
  const byRound = Map.groupBy(files, roundOf);
  const plan = [...rounds, undefined].map((round) => ({
    round,
    jobs: jobsOf(byRound.get(round) ?? [], run, 30),
  }));
  if (plan.every(({ jobs }) => jobs.length === 0)) return;
  const failedBefore = run.tally.counts.failed;
  try {
    const moreTools = [
      ...(run.size === "all" ? ["registry", "flux-apply", "kubeadm", "kube-router"] : []),
      ...(files.includes("e2e/upgrade.e2e.ts") ? ["cert-manager"] : []),
    ];
    const commits = files.flatMap((file) => commitsByFile[file] ?? []);
    Object.assign(process.env, await startCluster(moreTools, commits, run.signal));
    for (const { round, jobs } of plan) {
      process.env["E2E_SIDE_BY_SIDE"] = String(round?.hasOwnOperator ?? false);
      if (round) jobs.sort((a, b) => b.seconds - a.seconds);
      await runInOrder(jobs, round ? filesAtOnce : 1);
    }
  } finally {
    await removeCluster(run.tally.counts.failed > failedBefore);
  }
}
