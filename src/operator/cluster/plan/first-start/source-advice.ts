/** The commands that change spec.bootstrap.restore.source of a cluster that cannot start. */

import { shellWord } from "../../../../lib/text/printable.ts";
import {
  type Advice,
  advise,
  type BackupDestination,
  type BootstrapRestore,
  editRemedy,
  hasReason,
  hasTarget,
  manualRemedy,
  type Remedy,
  withLines,
} from "../../../types/index.ts";
import { skipsGuard, usesSchedules } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import type { NoBackup } from "../seed/look-up.ts";
import { headsOf } from "./objections.ts";
import { isBeforeStart, schedulesOf, sourceFolder } from "./record.ts";
import { type FoundHead, findingsOf } from "./surveys.ts";

export function asksForNewest(restore: BootstrapRestore | undefined): restore is BootstrapRestore {
  const { location, backupRef } = restore?.source ?? {};
  const choice = backupRef ?? location?.key ?? location?.lineage;
  return restore !== undefined && choice === undefined && !hasTarget(restore.source);
}

function patchCommand({ cluster }: Facts, restore: object): Remedy {
  const { namespace, name } = cluster.metadata;
  const body = JSON.stringify({ spec: { bootstrap: { restore } } });
  return manualRemedy(
    `run kubectl -n ${namespace} patch etcdcluster ${name} --type=merge -p ${shellWord(body)}`,
  );
}

/** The API server refuses StartEmpty beside a key or a history. */
const withoutStartEmpty = ({ intent }: Facts): object =>
  intent.restore?.ifNoBackup === "StartEmpty" ? { ifNoBackup: null } : {};

const readsAllSchedules = ({ intent: { restore } }: Facts): boolean =>
  asksForNewest(restore) && usesSchedules(restore);

const hasPrivateKey = ({ folder }: FoundHead): boolean =>
  folder.schedule?.spec.encryption?.identitySecretRef !== undefined;

/** Without a source, the restore takes the newest state of all schedules. */
export function takeNewest(facts: Facts, heads: readonly FoundHead[]): Advice | undefined {
  const { restore } = facts.intent;
  if (readsAllSchedules(facts)) {
    const { folder, key } = heads.find((it) => it.isUnverified && it.key) ?? {};
    const source = folder && { location: { ...folder.storage, key } };
    const command = source && patchCommand(facts, { source, ...withoutStartEmpty(facts) });
    return command && advise`To try the backup that is not verified, ${command}`;
  }
  // These were meant for the old source's files.
  const hasOwnKey = heads.every(hasPrivateKey);
  const command = patchCommand(facts, {
    source: Object.fromEntries(Object.keys(restore?.source ?? {}).map((it) => [it, null])),
    ...(hasOwnKey && restore?.encryption && { encryption: null }),
    ...(restore?.skipHashCheck && { skipHashCheck: null }),
  });
  return advise`To take the newest state, make this edit in your files too, and ${command}`;
}

/**
 * The choice for a new cluster whose source cannot be restored. For example, retention has deleted
 * the backup whose key stayed in Git.
 */
export function insteadOfSource(facts: Facts, failure?: NoBackup["failure"]): Advice | undefined {
  if (!isBeforeStart(facts) || readsAllSchedules(facts)) return undefined;
  const heads = headsOf(findingsOf(facts)).filter((it) => it.folder.schedule !== undefined);
  // A missing key is no obstacle only for another folder whose schedule has a private key.
  const hasOtherKey = (head: FoundHead): boolean =>
    hasPrivateKey(head) && head.folder.uri !== sourceFolder(facts)?.uri;
  if (hasReason(failure, "KeyMissing") && !heads.every(hasOtherKey)) return undefined;
  return heads.length > 0 ? takeNewest(facts, heads) : undefined;
}

/** Adds what a new cluster's user can do about the result of a lookup in `storage`. */
export function withLookUpAdvice(
  facts: Facts,
  storage: BackupDestination,
  result: NoBackup,
): NoBackup {
  const { restore } = facts.intent;
  if (restore === undefined || skipsGuard(facts.cluster)) return result;
  const add = (...choices: (Advice | undefined)[]): NoBackup =>
    choices.some(Boolean) ? { ...result, message: withLines(result.message, ...choices) } : result;
  const startEmpty = editRemedy({ "spec.bootstrap.restore": null });
  if (result.kind === "empty")
    return add(insteadOfSource(facts) ?? advise`If the cluster is new, ${startEmpty}`);
  const { failure } = result;
  if (result.kind !== "failed" || failure === undefined) return result;
  // A lookup for a target gives this reason for an empty folder, and for one with other data.
  if (hasReason(failure, "TargetUnavailable") && hasTarget(restore.source))
    return add(insteadOfSource(facts) ?? advise`To start without any data, ${startEmpty}`);
  if (!hasReason(failure, "AmbiguousSource")) return add(insteadOfSource(facts, failure));
  // Another cluster's schedule means other data than its storage does as a location.
  const { scheduleRef } = restore.source;
  const isOwn = schedulesOf(facts).some((it) => it.metadata.name === scheduleRef?.name);
  const source = { location: storage, ...(isOwn && { scheduleRef: null }) };
  const located = (isOwn || usesSchedules(restore)) && { source };
  const edit = { ...located, ...withoutStartEmpty(facts) };
  const prepare = advise`Before you set one of these fields, ${patchCommand(facts, edit)}`;
  // A target that several histories have may only be left over in Git.
  const newest = hasTarget(restore.source) ? insteadOfSource(facts) : undefined;
  return add(Object.keys(edit).length > 0 ? prepare : undefined, newest);
}
