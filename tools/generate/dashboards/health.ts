// The first line of a cluster's dashboard: whether it serves, which member is down or sick, what the
// problem is, and what a disaster would lose. Only the last needs the operator.

import {
  coloursByName,
  firstState,
  type Panel,
  type State,
  stat,
  states,
  timeline,
  unknown,
  withLabel,
} from "./grafana.ts";
import { backup, member, status } from "./selectors.ts";

const up = member("up");
const hasLeader = member("etcd_server_has_leader");
const operatorReport = status("quoin_cluster_available");

const isAlarmed = `${member("etcd_debugging_server_alarms")} == 1`;
const isSick = `${member("quoin_member_sick")} == 1`;
const isLeaderless = `max(${hasLeader}) == 0`;
const isClosed = `min(${member("quoin_server_closed")}) == 1`;

/** The states in which a cluster is meant to serve no client, and to take no backup. */
const restStates: readonly State[] = [
  ["Closed", "blue", `${status("quoin_cluster_closed")} == 1 or ${isClosed}`],
  ["Standby", "blue", `${status("quoin_cluster_standby")} == 1`],
  ["Hibernated", "blue", `${status("quoin_cluster_hibernated")} == 1`],
];
const isAtRest = restStates.map(([, , condition]) => condition).join(" or ");

const available = (...states: State[]): Panel =>
  stat("Available", "Whether the cluster serves its clients.", firstState("", states));

/** Names the only line of a cluster without series. Grafana would otherwise draw none. */
const anyMember = withLabel("vector(1)", "pod", "All");

const memberStates = timeline(
  "Members",
  "Down: Prometheus gets no answer. Unknown: it no longer asks, as after a pod was deleted.",
  firstState("pod", [
    ["Down", "red", `${up} == 0`],
    ["No leader", "red", `${hasLeader} == 0`],
    ["Sick", "orange", isSick],
    ["Learner", "blue", `${member("etcd_server_is_learner")} == 1`],
    ["Leader", "dark-green", `${member("etcd_server_is_leader")} == 1`],
    ["Follower", "green", `${hasLeader} == 1`],
    [unknown.text, unknown.color, `last_over_time(${up}[1h]) or on () ${anyMember}`],
  ]),
);

/** A problem's value is the position of its severity here. */
const severities = {
  Unknown: unknown.color,
  None: "green",
  Warning: "yellow",
  Error: "orange",
  Critical: "red",
};
type Severity = keyof typeof severities;

/** `reason` is a name, or `$1` for the value of the label `source`. */
function problem(severity: Severity, reason: string, condition: string, source = ""): string {
  const named = `label_replace(${condition}, "reason", "${reason}", "${source}", "(.*)")`;
  return `${Object.keys(severities).indexOf(severity)} * group by (reason) (${named})`;
}

const memberProblems = [
  problem("Critical", "NoLeader", isLeaderless),
  problem("Critical", "$1", isAlarmed, "alarm_type"),
  problem("Error", "MemberDown", `${up} == 0`),
  problem("Error", "$1", isSick, "cause"),
];

const statusProblems = (["Critical", "Error", "Warning"] as const).map((severity) =>
  problem(severity, "$1", status("quoin_cluster_problem", `severity="${severity}"`), "reason"),
);

const age = backup("quoin_backup_age_seconds");
const ready = backup("quoin_backup_ready");
const isOverObjective = `${age} > ${backup("quoin_backup_rpo_seconds")}`;
const isArchiveStopped = `${backup("quoin_backup_archive_up")} == 0`;
const isPositive = (name: string): string => `${backup(`quoin_backup_${name}`)} > 0`;

/** A schedule's reasons are in no metric. Each of these has the name of its alert or its runbook. */
const lateBackups = [
  problem("Critical", "RPOExceeded", isOverObjective),
  problem("Error", "ArchiveStopped", isArchiveStopped),
  problem("Error", "LastBackupFailed", isPositive("consecutive_failures")),
  problem("Warning", "BackupNotReady", `${ready} == 0 unless ${isArchiveStopped}`),
];
const backupProblems = [
  problem("Critical", "BackupDamaged", isPositive("damaged")),
  problem("Critical", "ProofFailed", isPositive("archive_proof_failed")),
  `((${lateBackups.join(" or ")}) unless on () (${isAtRest}))`,
];

/** Without the series `witness`, an empty list does not prove that there is no problem. */
function problems(list: readonly string[], witness: string): Panel {
  const otherwise = [problem("None", "None", witness), problem("Unknown", "Unknown", "vector(1)")];
  return stat("Problems", "Red is critical. The runbooks have a page for each reason.", {
    queries: { "{{reason}}": [`(${list.join(" or ")})`, ...otherwise].join(" or on () ") },
    display: states(...Object.entries(severities)),
    options: { textMode: "name" },
  });
}

const lossStates: readonly State[] = [
  ["cluster at rest", "blue", `${age} and on () (${isAtRest})`],
  ["over rpoSeconds", "red", isOverObjective],
  ["backups fail", "orange", `${age} and ${ready} == 0`],
  ["on schedule", "green", `${age} and ${ready} == 1`],
  ["manual backup", "yellow", age],
];

/** The age of each schedule, with the first of `lossStates` that applies to it. */
const agesWithState = lossStates
  .map(([text, , ages]) => withLabel(ages, "state", text))
  .join(" or on (schedule) ");

const loss = stat(
  "A disaster would lose",
  "The age of the newest verified backup, or of the archive. Only the operator reports it.",
  {
    unit: "s",
    queries: { "{{state}}": `bottomk(1, ${agesWithState})` },
    overrides: coloursByName(lossStates),
    options: { textMode: "value_and_name" },
  },
);

const refusesWrites: State = ["Refuses writes", "red", isAlarmed];
/** A scrape can also fail for a reason of its own, so this state comes last. */
const allDown: State = ["No member answers", "red", `max(${up}) == 0`];

export const healthWithOperator: readonly Panel[] = [
  available(
    ...restStates,
    ["No", "red", `${operatorReport} == 0 or ${isLeaderless}`],
    refusesWrites,
    ["Yes", "green", `${operatorReport} == 1 or ${hasLeader} == 1`],
    allDown,
  ),
  memberStates,
  problems([...memberProblems, ...statusProblems, ...backupProblems], operatorReport),
  loss,
];

export const healthOfMembers: readonly Panel[] = [
  available(
    ["Closed", "blue", isClosed],
    ["No", "red", isLeaderless],
    refusesWrites,
    ["Yes", "green", `${hasLeader} == 1`],
    allDown,
  ),
  memberStates,
  problems(memberProblems, hasLeader),
];
