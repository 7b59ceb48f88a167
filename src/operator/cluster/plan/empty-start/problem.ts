/**
 * Reports earlier data beside a cluster that has started empty, with the command that restores it.
 *
 * A cluster starts empty if it finds no backup, perhaps only because it looked under a wrong
 * prefix. search.ts then searches its other storage locations ("folders").
 */

import { storageOf } from "../../../../backup/index.ts";
import {
  advise,
  annotationAcceptEmptyStart,
  type BackupDestination,
  commandRemedy,
  type EarlierSearch,
  type EtcdCluster,
  editRemedy,
  explain,
  type FoundProblem,
  isClosed,
  manualRemedy,
  type Remedy,
  restoreObstacle,
  sideOf,
} from "../../../types/index.ts";
import { storageUri } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import { competingEpoch } from "../pair/lost.ts";
import { foldersToSearch, type SearchedFolder } from "./record.ts";
import { lastSearch } from "./search.ts";

type EarlierData = NonNullable<EarlierSearch["earlier"]>;
type RestoreFlags = Readonly<Record<string, string | boolean | undefined>>;

export function earlierDataProblem(facts: Facts): FoundProblem | undefined {
  const [found] = foldersToSearch(facts)
    .flatMap((folder) => {
      const { earlier } = lastSearch(facts, folder) ?? {};
      return earlier ? { folder, earlier } : [];
    })
    .sort((a, b) => b.earlier.revision - a.earlier.revision);
  // If the other side has taken over, the remedy is to follow it, not to restore here.
  if (found === undefined || isClosed(facts.cluster) || competingEpoch(facts) !== undefined)
    return undefined;
  const { folder, earlier } = found;
  const { namespace, name } = facts.cluster.metadata;
  const accept = `kubectl -n ${namespace} annotate etcdcluster ${name} ${annotationAcceptEmptyStart}=${facts.status.lineage} --overwrite`;
  const command = ["restore", ...restoreFlags(facts.cluster, folder, earlier)];
  const restore = commandRemedy(sideOf(facts.cluster), command, "all writes since the empty start");
  const first = restorePrerequisite(facts);
  return {
    reason: "EarlierDataFound",
    severity: facts.status.emptyStart?.time === undefined ? "Warning" : "Critical",
    ...explain(
      `this cluster started empty, but ${folder.uri} has earlier data, up to revision ${earlier.revision} of ${earlier.time}`,
      advise`To bring it back, ${first ? advise`first ${first}` : restore}`,
      advise`Only if you need none of it, ${manualRemedy(`run ${accept}`, "the earlier data")}\nThe schedule then needs a prefix of its own`,
    ),
  };
}

/** What has to happen before a restore in place is carried out. */
function restorePrerequisite({ cluster, intent, status }: Facts): Remedy | string | undefined {
  if (cluster.spec.paused === true) return editRemedy({ "spec.paused": null });
  const obstacle = restoreObstacle(cluster);
  if (obstacle === "Hibernated") return editRemedy({ "spec.hibernation.enabled": false });
  if (obstacle === "Handover") return intent.advice.toReopen;
  return obstacle && `wait for ${status.transition?.request ?? "the present work"}`;
}

/**
 * The flags of the restore command. They name a history (one unbroken line of archived log) or a
 * backup's key. Once the empty cluster has stored a backup too, a restore without either is refused
 * as ambiguous.
 */
export function restoreFlags(
  cluster: EtcdCluster,
  folder: SearchedFolder,
  { history, key }: EarlierData,
): string[] {
  const { schedule, storage, settings } = folder;
  const ownKeys = settings.encryption?.identitySecretRef;
  // A schedule may have only public keys.
  const keys = ownKeys ?? cluster.spec.bootstrap?.restore?.encryption?.identitySecretRef;
  const identity = keys && [keys.name, keys.key].filter(Boolean).join("/");
  const source: RestoreFlags =
    schedule !== undefined && history !== undefined
      ? { schedule, identity: ownKeys ? undefined : identity }
      : {
          storage: storageUri(storage, key ?? folder.cluster),
          "source-cluster": folder.cluster !== sideOf(cluster) && folder.cluster,
          ...accessFlags(storage),
          identity,
          "service-account": settings.job?.serviceAccountName,
        };
  return Object.entries<RestoreFlags[string]>({ ...source, history, "in-place": true })
    .filter(([, value]) => value)
    .map(([name, value]) => (value === true ? `--${name}` : `--${name}=${value}`));
}

function accessFlags(storage: BackupDestination): RestoreFlags {
  const { s3, gcs, azure } = storage;
  const kind = (["s3", "gcs", "azure"] as const).find((it) => storage[it] !== undefined);
  if (kind === undefined) return {};
  const { credentialsSecret, caSecret } = storageOf(storage);
  return {
    [`${kind}-endpoint`]: storage[kind]?.endpoint,
    [`${kind}-credentials`]: credentialsSecret,
    [`${kind}-ca`]: caSecret,
    "s3-region": s3?.region,
    "s3-force-path-style": s3?.forcePathStyle,
    "gcs-gke-environment": gcs?.gkeEnvironment,
    "azure-inherit-from-azure-ad": azure?.inheritFromAzureAD,
  };
}
