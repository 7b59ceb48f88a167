/** The rules for a cluster's backups, and for its loss. Pure. */
import {
  advise,
  conditionOf,
  type EtcdBackupSchedule,
  firstLine,
  isImporting,
  isStandby,
  manualRemedy,
  prefixed,
} from "../../operator/types/index.ts";
import { problemsOfSchedule, worstFirst } from "../status/problems.ts";
import {
  type CheckAnswer,
  type CheckFacts,
  editText,
  failed,
  passed,
  patch,
  run,
  toMend,
  unknown,
  unlessGap,
} from "./facts.ts";

const title = ({ metadata }: EtcdBackupSchedule): string => `schedule ${metadata.name}`;

/**
 * A volume, a sidecar and a server behind a Service are lost with their Kubernetes. SERVICE.NAMESPACE
 * looks like a public name, so only the schedule's own namespace is recognised in it.
 */
function isOutside({ metadata, spec: { destination } }: EtcdBackupSchedule): boolean {
  const { endpoint = "" } = destination.s3 ?? destination.gcs ?? destination.azure ?? {};
  const service = new RegExp(`\\.svc(\\.|$)|^[-a-z0-9]+(\\.${metadata.namespace})?$`);
  const loopback = /^(127\.[\d.]+|0\.0\.0\.0|\[::1?\])$/;
  const host = URL.parse(endpoint)?.hostname ?? "";
  return !destination.pvc && !service.test(host) && !loopback.test(host);
}

type Judge = (
  facts: CheckFacts,
  main: EtcdBackupSchedule,
  running: EtcdBackupSchedule[],
) => CheckAnswer;

/** Judges the schedule that a disaster would rely on. `running` has it, and all that are not suspended. */
const ofSchedules =
  (judge: Judge) =>
  (facts: CheckFacts): CheckAnswer => {
    const rank = (it: EtcdBackupSchedule): number =>
      (isOutside(it) ? 8 : 0) +
      (it.spec.suspend ? 0 : 4) +
      (it.spec.continuous ? 2 : 0) +
      (it.metadata.name === facts.cluster.spec.pair?.scheduleRef?.name ? 1 : 0);
    const [main, ...others] = facts.schedules.toSorted((a, b) => rank(b) - rank(a));
    if (main === undefined) return unknown("the cluster has no schedule");
    return judge(facts, main, [main, ...others.filter((it) => !it.spec.suspend)]);
  };

export function bucket({ schedules }: CheckFacts): CheckAnswer {
  const outside = schedules.filter(isOutside);
  const running = outside.find((it) => !it.spec.suspend);
  if (running !== undefined) return passed(`${title(running)} writes to a bucket`);
  const [suspended] = outside;
  const create = toMend("create one as docs/backup-and-disaster.md#schedule-backups says");
  if (!suspended) return failed("no schedule writes to a bucket outside Kubernetes", create);
  const loses = suspended.spec.retention && "the backups that its retention does not keep";
  const resume = manualRemedy(editText(suspended, { suspend: false }), loses);
  return failed(`${title(suspended)} is suspended`, advise`To mend that, ${resume}`);
}

export const continuous = ofSchedules((facts, main) =>
  main.spec.continuous
    ? passed(`${title(main)} archives the log`)
    : failed(
        `a disaster would lose all writes since the last backup of ${title(main)}`,
        run(patch(facts, main, { continuous: { window: "7d" } })),
      ),
);

export const verify = ofSchedules((facts, main) =>
  main.spec.verify === "Restore"
    ? passed(`${title(main)} restores each backup as a trial`)
    : failed(
        `${title(main)} does not try to restore its backups`,
        run(patch(facts, main, { verify: "Restore" })),
      ),
);

export const rpo = ofSchedules((facts, main) => {
  const { rpoSeconds, continuous } = main.spec;
  if (rpoSeconds !== undefined) return passed(`${title(main)} has rpoSeconds ${rpoSeconds}`);
  const mend = continuous
    ? run(patch(facts, main, { rpoSeconds: 50 + (continuous.intervalSeconds ?? 10) }))
    : toMend(
        "add spec.continuous and check again, or set rpoSeconds to more than the time between two backups",
      );
  return failed(`${title(main)} has no limit for the writes that a disaster may lose`, mend);
});

export const retention = ofSchedules((_facts, _main, running) => {
  const endless = running.find(({ spec }) => Object.keys(spec.retention ?? {}).length === 0);
  if (endless === undefined) return passed("each schedule deletes its old backups");
  const edit = editText(endless, { retention: { keepDaily: 7, keepMonthly: 12 } });
  const mend = manualRemedy(edit, "the cluster's other backups in that destination");
  return failed(
    `${title(endless)} keeps all backups for ever`,
    advise`To keep 7 daily and 12 monthly backups, ${mend}`,
  );
});

export const encryption = ofSchedules((facts, _main, running) => {
  const { cluster, kubectl } = facts;
  const plain = running.filter(({ spec }) => spec.encryption === undefined);
  if (plain[0] === undefined) return passed("each schedule encrypts its backups");
  const summary = `${title(plain[0])} does not encrypt its backups`;
  const patches = (encryption: object): string[] =>
    plain.map((it) => patch(facts, it, { encryption }));
  const present = facts.schedules.find(({ spec }) => spec.encryption)?.spec.encryption;
  if (present !== undefined) return failed(summary, run(...patches(present)));
  const name = `${cluster.metadata.name}-backup-key`;
  const wanted = { identitySecretRef: { name } };
  // With a key for each side, neither could read the other's archive.
  if (cluster.spec.pair !== undefined || isStandby(cluster)) {
    const share = `put one key into a Secret ${name} on both sides (docs/backup-protection.md#encrypt-backups)`;
    return failed(summary, toMend(`${share}, and ${editText(plain[0], { encryption: wanted })}`));
  }
  const file = `${cluster.metadata.namespace}-${name}.txt`;
  const create = `${kubectl} create secret generic ${name} --from-file=identity=${file}`;
  return failed(
    summary,
    `Keep the file ${file} outside Kubernetes, because nobody can restore without it`,
    "If the cluster has a standby, that stops following until it has the key too",
    run(`age-keygen -o ${file}`, create, ...patches(wanted)),
  );
});

function readiness(schedule: EtcdBackupSchedule): CheckAnswer {
  const ready = conditionOf(schedule, "BackupReady");
  if (ready === undefined || ready.observedGeneration !== schedule.metadata.generation)
    return unknown(`the operator has not yet seen the spec of ${title(schedule)}`);
  const [problem] = worstFirst(problemsOfSchedule(schedule));
  const prefix = `${title(schedule)}: `;
  if (problem === undefined)
    return (ready.status === "True" ? passed : unknown)(prefix + firstLine(ready.message));
  return failed(prefixed(prefix, problem.message), problem.runbook && `See ${problem.runbook}`);
}

export const backupReady = ofSchedules((_facts, main, running) => {
  const all = running.map(readiness);
  const first = (result: CheckAnswer["result"]) => all.find((it) => it.result === result);
  return first("failed") ?? first("unknown") ?? readiness(main);
});

export function afterLoss(facts: CheckFacts): CheckAnswer {
  const { cluster } = facts;
  const prediction = cluster.status?.afterLoss;
  if (prediction === undefined || isImporting(cluster))
    return unknown(
      "the cluster is still getting its first data, or its operator makes no prediction",
    );
  const { outcome, reason, message, problem } = prediction;
  if (problem !== undefined) return failed(problem);
  if (outcome === "Newest") return passed(message);
  if (reason === "Standby" && isStandby(cluster))
    return passed("the cluster would be a standby again");
  if (reason === "PublicKeysOnly") return unknown(`${message}, which only you can supply`);
  // Unlike StartEmpty, Wait never replaces a cluster that had data with an empty one.
  const restore = patch(facts, cluster, { bootstrap: { restore: { ifNoBackup: "Wait" } } });
  return failed(
    message,
    reason === "NoBootstrap"
      ? run(restore)
      : toMend("get a first backup, as the checks bucket and backup-ready say"),
  );
}

/** The operator's chart installs each as a policy and a binding. */
const deletionPolicies = ["cluster-deletion.quoin.dev", "namespace-deletion.quoin.dev"];

export function deletionProtection(facts: CheckFacts): CheckAnswer {
  const { cluster, admissionPolicies, admissionBindings, kubectl, gaps } = facts;
  if (cluster.spec.deletionProtection !== true)
    return failed(
      "one command can delete the cluster or its namespace",
      run(patch(facts, cluster, { deletionProtection: true })),
    );
  const isEnforced = [admissionPolicies, admissionBindings].every((all) =>
    deletionPolicies.every((name) => all.some((it) => it.metadata.name === name)),
  );
  if (isEnforced) return passed("the API server refuses to delete the cluster or its namespace");
  const install = toMend(
    `go to Quoin's source, and run ${kubectl} apply -f charts/quoin/policies/`,
  );
  const missing = failed(
    "spec.deletionProtection has no effect without its admission policies",
    install,
  );
  return unlessGap(gaps.admissionPolicies ?? gaps.admissionBindings, missing);
}
