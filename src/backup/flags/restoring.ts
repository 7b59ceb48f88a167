/** The flags of the commands that create a member's data, and of a target in the log archive. */

import { jsonFields } from "../../lib/json-fields.ts";
import { passwordBytesMax } from "../../lib/password-limit.ts";
import type { ArchiveTarget } from "../archive-types.ts";
import type { PullOptions, RestoreJobOptions, SeedOptions, StandbyOptions } from "../options.ts";
import type { Variables } from "../storage/kind.ts";
import { choiceOf, intervalOf, optional, sourceOf, userOf } from "./recurring.ts";
import { sourceClusterOf } from "./storing.ts";
import { type FlagValues, invalid } from "./values.ts";

export function restoreOptions(flags: FlagValues, env: Variables): RestoreJobOptions {
  const checksum = flags.get("checksum");
  if (checksum !== undefined && !/^sha256:[0-9a-f]{64}$/.test(checksum)) {
    throw invalid(`set --checksum to sha256:<64 hex digits>; it is ${JSON.stringify(checksum)}`);
  }
  return {
    kind: "restore",
    source: sourceOf(flags),
    ...optional("sha256", checksum?.slice("sha256:".length)),
    ...newMemberOf(flags, env),
    skipHashCheck: flags.has("skip-hash-check"),
    ...optional("target", archiveTargetOf(flags)),
  };
}

export const standbyOptions = (flags: FlagValues, env: Variables): StandbyOptions => ({
  kind: "standby",
  source: choiceOf(flags),
  ...newMemberOf(flags, env),
  intervalMs: intervalOf(flags),
  promoteFile: flags.required("promote-file"),
  ...optional("history", archiveTargetOf(flags)?.history),
});

export const pullOptions = (flags: FlagValues, env: Variables): PullOptions => ({
  kind: "pull",
  ...sourceClusterOf(flags, env),
  ...newMemberOf(flags, env),
});

function newMemberOf(flags: FlagValues, env: Variables): SeedOptions {
  const dataDir = flags.required("data-dir");
  if (!dataDir.startsWith("/"))
    throw invalid(`--data-dir must be an absolute path, not ${dataDir}`);
  const revisionBump = flags.count("revision-bump") ?? 0;
  if (flags.has("mark-compacted") && revisionBump === 0) {
    throw invalid("--mark-compacted requires a --revision-bump above 0");
  }
  return {
    dataDir: dataDir.replace(/\/+$/, ""),
    name: flags.required("name"),
    initialCluster: flags.required("initial-cluster"),
    token: flags.required("initial-cluster-token"),
    peerUrls: flags.required("initial-advertise-peer-urls").split(","),
    revisionBump,
    ...optional("access", accessOf(env)),
  };
}

function accessOf(env: NodeJS.ProcessEnv): RestoreJobOptions["access"] {
  const text = env["BACKUP_ACCESS"];
  if (!text) return undefined;
  const { rootUsers, enable } = jsonFields(text);
  const isName = (name: unknown): boolean => typeof name === "string" && name !== "";
  if (!Array.isArray(rootUsers) || !rootUsers.every(isName) || typeof enable !== "boolean") {
    throw invalid(`set BACKUP_ACCESS to JSON with "rootUsers" and "enable"; it is ${text}`);
  }
  const user = userOf(env);
  if (Buffer.byteLength(user?.password ?? "") > passwordBytesMax) {
    throw invalid(`shorten the password of user ${user?.name} to ${passwordBytesMax} bytes`);
  }
  return { rootUsers, enable, ...optional("user", user) };
}

export const targetFlags = ["target-time", "target-revision", "target-index"];

export function archiveTargetOf(flags: FlagValues): ArchiveTarget | undefined {
  // An unset variable in a script must not turn a restore of the past into one of the newest state.
  const empty = [...targetFlags, "history"].find((name) => flags.texts.get(name) === "");
  if (empty !== undefined) throw invalid(`--${empty} is empty; give it a value`);
  const [given, second] = targetFlags.filter((name) => flags.get(name) !== undefined);
  if (second !== undefined) throw invalid(`set --${given} or --${second}, not both`);
  const history = flags.get("history");
  if (given === undefined && history === undefined) return undefined;
  if (flags.get("key") !== undefined && history === undefined) {
    throw invalid(`--${given} with --key needs --history; or set --cluster instead of --key`);
  }
  if (flags.get("key") !== undefined && given === undefined) {
    throw invalid("--history with --key needs --target-time, --target-revision or --target-index");
  }
  if (given === "target-index" && history === undefined) {
    throw invalid("--target-index needs --history, because each history has its own indexes");
  }
  if (history !== undefined && !/^[0-9A-Za-z-]{1,64}$/.test(history)) {
    const is = JSON.stringify(history);
    throw invalid(`set --history to an ID that \`quoin backup list\` shows; it is ${is}`);
  }
  const targetRevision = flags.count("target-revision");
  if (targetRevision === 0) throw invalid("set --target-revision to 1 or more; it is 0");
  return {
    ...optional("targetTime", flags.time("target-time")),
    ...optional("targetRevision", targetRevision),
    ...optional("targetIndex", flags.count("target-index")),
    ...optional("history", history),
  };
}
