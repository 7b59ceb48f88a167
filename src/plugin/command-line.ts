/** Command line of `kubectl quoin`. */
import { parseArgs } from "node:util";
import { parseDuration } from "../lib/duration.ts";

export const usage = `usage: kubectl quoin COMMAND [flags]

  status [CLUSTER]            list a namespace's clusters, or describe one: members, conditions, what
                              the operator does and waits for, incidents, backups
      -w, --watch               show it again whenever it changes
  plan CLUSTER                the operator's next step, what it waits for, and the work that is left
      -w, --watch
  logs CLUSTER                the logs of all members, ordered by time
      --member=NAME             only this member
      --jobs, --operator        instead, the logs of its Jobs, or the operator's lines about it
      -f, --follow              go on, also with pods that start later
      -p, --previous            the logs from before the last restart
      --tail=100 --since=10m    how much of each pod's log
  exec CLUSTER -- ARGUMENTS   run etcdctl here, connected to the leader as the operator's user
      --member=NAME             connect to this member; etcdctl's --cluster connects to all
      --secret=NAME             use the certificate or password in this Secret
  report CLUSTER              write an archive for support, without Secrets
      -o, --output=FILE         default: quoin-report-CLUSTER-TIME.tar.gz
      --no-logs                 leave out the logs
  recover CLUSTER             show a lost quorum and what a recovery would keep
      --incident=ID             consent to the recovery; writes can be lost
      --survivor=MEMBER         keep this member's disk (default: the one with the longest log)
  users CLUSTER               show authentication, users, roles and the certificate names that connect
  backup CLUSTER              take a backup now
      --schedule=NAME           use this schedule's settings (default: the cluster's only schedule)
      --to=URI                  s3://BUCKET, gs://BUCKET, azure://CONTAINER@ACCOUNT or pvc://CLAIM,
                                each with an optional /FOLDER
      --verify=None|Checksum|Restore
      --encrypt-to=age1...      encrypt for this public key, and not the schedule's; repeat it for more
  backup list [CLUSTER]       show the backups in a storage, by a Job; CLUSTER may be NAMESPACE/NAME
      --schedule=NAME           this schedule's destination (default: the only schedule)
      --from=URI                such a URI as for --to
      -o, --output=table|json
      --image=IMAGE             the Job's image (default: the cluster's, or the operator's for members)
      --timeout=5m
  restore CLUSTER             create CLUSTER from a backup, or replace its data with --in-place
      --backup=NAME             an EtcdBackup of this namespace
      --schedule=NAME           the newest verified backup or archived state of this schedule
      --location=URI            the newest verified backup in this folder, or with /KEY one file,
                                which may be a snapshot of etcd
      --source-cluster=NS/NAME  the cluster that was backed up in that folder (default: CLUSTER)
      --lineage=ID              chooses among unrelated clusters that had that name
      --to=TIME                 the archived state at "2026-12-26 14:05" in this machine's time zone,
                                at 2026-12-26T13:05:00Z, or 10m ago
      --to-revision=N           the archived state at this revision
      --history=ID              chooses among the archive's histories, which backup list shows
      --identity=SECRET[/KEY]   the private keys of an encrypted backup (default KEY: identity)
      --in-place                replace the data of the existing CLUSTER with the backup
      --like=NAME               copy the spec of this cluster (default: the cluster that was backed up)
      --replicas=N --size=8Gi   number of members and volume size of the new cluster
      --cancel                  stop the running restore in place, unless it has reached Switching
  import [CLUSTER]            take over a running etcd; without --apply, only print the objects
      --from-statefulset=NAME   the old members (default CLUSTER: NAME-quoin)
      --apply                   run the move, or continue it; it always waits
      --abort                   delete CLUSTER, and return to the old members
      --yes                     do not ask before the take-over or the abort
      --snapshot                copy the data once instead; later writes are not carried over
      --to=URI, --skip-backup   where backups go (default: a new claim), or no backups
      --secret=NAME             a root user's username and password (default: Bitnami's root)
      --ca-secret=SECRET        the old CA's tls.crt and tls.key, to issue certificates
      --peer-ca-secret=SECRET   the same, if peers have a CA of their own
      --replicas=N --size=10Gi  number of members and volume size of the new cluster
      --secrets-only            only create the Secrets that the printed objects need
  history CLUSTER [KEY]       the versions and deletions of keys
      --from=STATE              begin there (default: all that the cluster keeps)
  diff CLUSTER [KEY]          the keys that differ between two states
      --from=STATE --to=STATE   (default --to: now)
  undo CLUSTER [KEY]          show how keys would be put back; by default only missing ones
      --to=STATE                how they shall be
      --apply                   write the changes; exit code 3 if keys were left alone
      --overwrite --delete      also put back changed keys, and also delete newer ones
      --changed-in=7,9-12       only keys whose last change was in these revisions
      --other-cluster           accept a state from another cluster, or from before a restore
      --skip-hash-check         accept a file copied from etcd's data folder, which has no hash
      --cluster-id=HEX          refuse unless the cluster has this ID
  du CLUSTER                  keys, live bytes and history bytes by prefix
      --from=STATE              of this backup or snapshot file
      --depth=2 --separator=/ --top=20
  restart CLUSTER [MEMBER]    restart one member, or all members one at a time
  promote CLUSTER [MEMBER]    make this member, or a healthy follower, the leader
  promote STANDBY             start a standby's members, once its source's archive has stopped growing
      --force                   do not wait; writes to a source that still runs are lost
  approve CLUSTER             let a supervised change continue after its first member
  hibernate on|off CLUSTER    stop all members and keep their volumes, or start them again
      --schedule=NAME           let this schedule take a last backup, now and in later hibernations

flags of all commands that change something:
  --wait                      print progress until it ends; exit code 0 if it succeeded
  --timeout=1h                how long --wait waits

flags of history, diff, undo and du:
  STATE                       a revision, a time as for restore, now, a snapshot file, backup:newest,
                              or backup:NAME with an EtcdBackup's name or a backup's key
  --prefix=PREFIX, --all      the keys, in place of KEY
  --values                    show values, which may hold secrets
  --summary                   show only the totals of diff or undo
  -o, --output=table|json
  --secret=NAME               connect with the certificate or password in this Secret
  --schedule=NAME             read this schedule's storage (default: the one with an archive)
  --history=ID --identity=SECRET[/KEY]   as for restore
  --image=IMAGE --timeout=1h  of the Job that reads the storage

flags of backup and restore, and except --name of import:
  --name=NAME                 name of the EtcdBackup or EtcdRestore (default: CLUSTER and the time)
  --service-account=NAME      the Job's ServiceAccount, for a workload identity
  --s3-endpoint=URL --s3-region=REGION --s3-force-path-style
  --s3-credentials=SECRET     Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  --s3-ca=SECRET              Secret with ca.crt
  --gcs-endpoint=URL --gcs-ca=SECRET
  --gcs-credentials=SECRET    Secret with GOOGLE_CREDENTIALS
  --gcs-gke-environment       use the Job's workload identity instead
  --azure-endpoint=URL --azure-ca=SECRET
  --azure-credentials=SECRET  Secret with AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN
  --azure-inherit-from-azure-ad  use the Job's workload identity instead

  -n, --namespace=NAME        default: the namespace of the kubeconfig's context
  -A, --all-namespaces        status of all clusters
  --kubeconfig=FILE --context=NAME
`;

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;

const options = {
  namespace: { type: "string", short: "n" },
  "all-namespaces": { type: "boolean", short: "A" },
  watch: { type: "boolean", short: "w" },
  member: text,
  jobs: flag,
  operator: flag,
  follow: { type: "boolean", short: "f" },
  previous: { type: "boolean", short: "p" },
  tail: text,
  since: text,
  secret: text,
  output: { type: "string", short: "o" },
  "no-logs": flag,
  incident: text,
  survivor: text,
  kubeconfig: text,
  context: text,
  schedule: text,
  to: text,
  "to-revision": text,
  history: text,
  force: flag,
  from: text,
  image: text,
  verify: text,
  "encrypt-to": { type: "string", multiple: true },
  backup: text,
  location: text,
  "source-cluster": text,
  lineage: text,
  identity: text,
  "service-account": text,
  "in-place": flag,
  cancel: flag,
  like: text,
  replicas: text,
  size: text,
  name: text,
  wait: flag,
  timeout: text,
  "s3-endpoint": text,
  "s3-region": text,
  "s3-force-path-style": flag,
  "s3-credentials": text,
  "s3-ca": text,
  "gcs-endpoint": text,
  "gcs-gke-environment": flag,
  "gcs-credentials": text,
  "gcs-ca": text,
  "azure-endpoint": text,
  "azure-inherit-from-azure-ad": flag,
  "azure-credentials": text,
  "azure-ca": text,
  prefix: text,
  all: flag,
  values: flag,
  summary: flag,
  apply: flag,
  overwrite: flag,
  delete: flag,
  "changed-in": text,
  "other-cluster": flag,
  "skip-hash-check": flag,
  "cluster-id": text,
  depth: text,
  separator: text,
  top: text,
  "from-statefulset": text,
  abort: flag,
  yes: flag,
  snapshot: flag,
  "skip-backup": flag,
  "ca-secret": text,
  "peer-ca-secret": text,
  "secrets-only": flag,
  help: { type: "boolean", short: "h" },
} as const;

export type Flags = {
  readonly [name in keyof typeof options]?: (typeof options)[name]["type"] extends "boolean"
    ? boolean
    : (typeof options)[name] extends { readonly multiple: true }
      ? readonly string[]
      : string;
};

type CommandName =
  | "status"
  | "plan"
  | "logs"
  | "exec"
  | "report"
  | "recover"
  | "users"
  | "backup"
  | "backup list"
  | "restore"
  | "import"
  | "history"
  | "diff"
  | "undo"
  | "du"
  | "restart"
  | "promote"
  | "approve"
  | "hibernate";

export interface CommandLine {
  readonly command: CommandName;
  /** Empty only for status, backup list and import. */
  readonly cluster: string;
  /** The member of restart and promote, the key of history, diff, undo and du, or "on" or "off" of hibernate. */
  readonly argument?: string | undefined;
  readonly flags: Flags;
  /** The arguments that exec passes to etcdctl. */
  readonly rest: readonly string[];
  readonly timeoutMs: number;
}

const waiting = ["wait", "timeout"];
const storage = Object.keys(options).filter((it) => /^(s3|gcs|azure|service)-/.test(it));
const making = [...waiting, "name", ...storage];
const listing = ["from", "output", "image"];
const past = [
  "prefix",
  "all",
  "output",
  "secret",
  "schedule",
  "history",
  "identity",
  "image",
  "timeout",
];
const undoing = [
  "apply",
  "overwrite",
  "delete",
  "changed-in",
  "other-cluster",
  "skip-hash-check",
  "cluster-id",
];

export const listTimeoutMs = 300_000;

/** Flags that only some commands accept. */
const own: Record<CommandName, readonly string[]> = {
  status: ["all-namespaces", "watch"],
  plan: ["watch"],
  logs: ["member", "jobs", "operator", "follow", "previous", "tail", "since"],
  exec: ["member", "secret"],
  report: ["output", "no-logs"],
  recover: [...waiting, "incident", "survivor"],
  users: [],
  backup: [...making, "schedule", "to", "verify", "encrypt-to"],
  "backup list": [...storage, ...listing, "schedule", "timeout"],
  restore: [
    ...making,
    "backup",
    "schedule",
    "location",
    "source-cluster",
    "lineage",
    "to",
    "to-revision",
    "history",
    "identity",
    "in-place",
    "like",
    "replicas",
    "size",
    "cancel",
  ],
  import: [
    ...waiting,
    ...storage,
    ...["from-statefulset", "apply", "abort", "yes", "snapshot", "to", "skip-backup"],
    ...["secret", "ca-secret", "peer-ca-secret", "replicas", "size", "secrets-only"],
  ],
  history: [...past, "from", "values"],
  diff: [...past, "from", "to", "values", "summary"],
  undo: [...past, ...undoing, "to", "values", "summary"],
  du: [...past, "from", "depth", "separator", "top"],
  restart: waiting,
  promote: [...waiting, "force"],
  approve: waiting,
  hibernate: [...waiting, "schedule"],
};
const everywhere = ["namespace", "kubeconfig", "context", "help"];

/** Throws a TypeError that says what to write instead; "help" when help is asked for. */
export function parseCommandLine(argv: readonly string[]): CommandLine | "help" {
  const { values, positionals } = parseArgs({ args: [...argv], options, allowPositionals: true });
  const [first, ...words] = positionals;
  if (values.help || first === "help") return "help";
  // Otherwise "list" may be a cluster's name, which the command backup finds out.
  const isListing =
    first === "backup" &&
    words[0] === "list" &&
    (words.length > 1 || listing.some((name) => name in values));
  const command = isListing ? `${first} ${words.shift()}` : first;
  if (!isCommand(command)) {
    const names = Object.keys(own).join(", ");
    throw new TypeError(`name a command, one of ${names}; got ${command ?? "none"}`);
  }
  const argument = takeArgument(command, words);
  const [cluster = "", ...more] = words;
  const rest = command === "exec" ? more.splice(0) : [];
  if (more.length > 0) throw new TypeError(`remove ${more.join(" ")}: one cluster at a time`);
  if (cluster === "" && !["status", "backup list", "import"].includes(command)) {
    throw new TypeError(`name the cluster: kubectl quoin ${positionals.join(" ")} CLUSTER`);
  }
  refuseForeignFlags(command, Object.keys(values));
  const usualMs = isListing ? listTimeoutMs : 3_600_000;
  const timeoutMs = values.timeout === undefined ? usualMs : parseDuration(values.timeout);
  if (timeoutMs === undefined || timeoutMs <= 0) {
    throw new TypeError(`set --timeout to a duration such as 30m; it is "${values.timeout}"`);
  }
  return { command, cluster, argument, flags: values, rest, timeoutMs };
}

/** `backup list` where no cluster has the name "list". */
export function asListing(line: CommandLine): CommandLine {
  refuseForeignFlags("backup list", Object.keys(line.flags));
  const timeoutMs = line.flags.timeout === undefined ? listTimeoutMs : line.timeoutMs;
  return { ...line, command: "backup list", cluster: "", timeoutMs };
}

const isCommand = (word: string | undefined): word is CommandName => Object.hasOwn(own, word ?? "");

/** Removes the word that the command has besides the cluster's name from `words`. */
function takeArgument(command: CommandName, words: string[]): string | undefined {
  const takesWord = ["restart", "promote", "history", "diff", "undo", "du"].includes(command);
  if (takesWord) return words.splice(1, 1)[0];
  if (command !== "hibernate") return undefined;
  const state = words.shift();
  if (state === "on" || state === "off") return state;
  throw new TypeError(`write kubectl quoin hibernate on|off CLUSTER; got ${state ?? "neither"}`);
}

function refuseForeignFlags(command: CommandName, names: readonly string[]): void {
  for (const name of names) {
    if (everywhere.includes(name) || own[command].includes(name)) continue;
    throw new TypeError(`remove --${name}: kubectl quoin ${command} does not have it`);
  }
}
