/** Finds why a restore would not take the newest state unasked, although it reads its folder. Pure. */
import { abbreviatedKey } from "../../../../backup/index.ts";
import {
  advise,
  type BackupEncryption,
  type EtcdBackupSchedule,
  editRemedy,
  manualRemedy,
  type Remedy,
} from "../../../types/index.ts";
import { waits } from "./outcomes.ts";
import type { KnownState } from "./states.ts";
import type { LossFacts, Prediction } from "./types.ts";

type KeyRef = BackupEncryption["identitySecretRef"];

const noPrivateKey = "the manifests name no private key";

/** A backup counts for a schedule only if its Job is made from the CronJob. */
export function backUpNow({ metadata: { namespace, name }, status }: EtcdBackupSchedule): Remedy {
  const from = `--from=cronjob/${status?.cronJob ?? `${name}-backup`}`;
  return manualRemedy(`run kubectl -n ${namespace} create job ${from} ${name}-$(date +%s)`);
}

/** The guard stops at such a state in any folder that it reads, even if that is not the newest. */
export function secondCluster(
  { cluster }: LossFacts,
  states: readonly KnownState[],
): Prediction | undefined {
  const { lineage, ancestors = [] } = cluster.status ?? {};
  const isOwn = (it: KnownState): boolean =>
    [undefined, lineage, ...ancestors].includes(it.lineage);
  const state =
    states.find((it) => it.problem === "Ambiguous") ??
    (states.some(isOwn) ? states.find((it) => !isOwn(it)) : undefined);
  if (state?.schedule === undefined) return undefined;
  const { name } = state.schedule.metadata;
  return waits(
    "AmbiguousSource",
    "a restore could not tell which stored state is the newest",
    `Another cluster of this name may have stored in ${state.folder}`,
    advise`To keep the clusters apart, ${manualRemedy(`give schedule ${name} a prefix of its own`)}`,
    advise`Or, once the cause is gone, ${backUpNow(state.schedule)}`,
  );
}

/** `identity` has the private keys that the restore would get. */
export function unusable(
  facts: LossFacts,
  state: KnownState,
  identity: KeyRef,
): Prediction | undefined {
  const { schedule, encrypted } = state;
  if (schedule === undefined)
    return encrypted && identity === undefined ? waits("KeyMissing", noPrivateKey) : undefined;
  return (
    unverified(state, schedule) ??
    unopened(facts, state, schedule, identity) ??
    ofOtherSite(facts, state, schedule)
  );
}

function unverified(state: KnownState, schedule: EtcdBackupSchedule): Prediction | undefined {
  if (state.problem !== "Unverified") return undefined;
  const verify = manualRemedy(`set spec.verify of schedule ${schedule.metadata.name} to Checksum`);
  return waits(
    "NotVerified",
    "the newest backup is damaged or not verified",
    schedule.spec.verify === "None"
      ? advise`To mend that, ${verify}, and ${backUpNow(schedule)}`
      : advise`To mend that, ${backUpNow(schedule)}`,
  );
}

/** Undefined if the Secret was not read. */
function keysIn({ secrets }: LossFacts, ref: KeyRef, field: string): readonly string[] | undefined {
  if (ref === undefined) return [];
  const secret = secrets?.get(ref.name);
  return secret?.kind === "Given" ? (secret.publicKeys[ref.key ?? field] ?? []) : undefined;
}

/** The archiver reports no keys. It takes a new base whenever they change. */
function presentRecipients(
  facts: LossFacts,
  { spec }: EtcdBackupSchedule,
): readonly string[] | undefined {
  const { recipients = [], recipientsSecretRef, identitySecretRef } = spec.encryption ?? {};
  if (recipients.length === 0 && recipientsSecretRef === undefined)
    return identitySecretRef && keysIn(facts, identitySecretRef, "identity");
  const more = keysIn(facts, recipientsSecretRef, "recipients");
  return more && [...recipients, ...more];
}

function unopened(
  facts: LossFacts,
  state: KnownState,
  schedule: EtcdBackupSchedule,
  identity: KeyRef,
): Prediction | undefined {
  if (state.encrypted !== true) return undefined;
  if (identity === undefined) {
    if (schedule.spec.encryption !== undefined) return waits("PublicKeysOnly", noPrivateKey);
    return waits(
      "KeyMissing",
      noPrivateKey,
      "The newest state is still encrypted",
      advise`To mend that, ${backUpNow(schedule)}`,
    );
  }
  const own = keysIn(facts, identity, "identity")?.map(abbreviatedKey);
  const present = presentRecipients(facts, schedule);
  const opens = (keys: readonly string[] | undefined): boolean =>
    own === undefined || keys === undefined || keys.some((it) => own.includes(abbreviatedKey(it)));
  if (opens(state.recipients ?? present)) return undefined;
  const isOverridden =
    facts.cluster.spec.bootstrap?.restore?.encryption?.identitySecretRef === identity &&
    schedule.spec.encryption?.identitySecretRef !== undefined;
  const add = manualRemedy(`add the private key of a recipient to Secret ${identity.name}`);
  const other = opens(present)
    ? backUpNow(schedule)
    : isOverridden && editRemedy({ "spec.bootstrap.restore.encryption": null });
  return waits(
    "KeyMissing",
    "its private key does not open the newest state",
    advise`To mend that, ${other || add}`,
    other && advise`Or ${add}`,
  );
}

function ofOtherSite(
  { cluster }: LossFacts,
  { site }: KnownState,
  schedule: EtcdBackupSchedule,
): Prediction | undefined {
  const present = cluster.status?.site;
  if (site === undefined || present === undefined || site === present || cluster.spec.pair)
    return undefined;
  return waits(
    "DataOfOtherSite",
    "the newest state seems to be from another Kubernetes",
    "That state was stored elsewhere, or before the API server's CA changed",
    advise`To mend that, ${backUpNow(schedule)}`,
  );
}
