/**
 * What the user is told before, during and after the import of a running etcd, which the texts call
 * the move.
 */
import {
  aliasSelector,
  labelDetached,
  labelLastBackupOf,
  tlsOf,
} from "../../operator/cluster/objects/index.ts";
import { type EtcdCluster, isImporting } from "../../operator/types/index.ts";
import { kubectlFor, pluginFor, type Reach } from "../commands/printed.ts";
import { Refusal } from "../context.ts";
import { type ImportDraft, labelImport } from "./draft.ts";
import { movePolicies } from "./network-policy.ts";

export const importCommand = ({ metadata }: EtcdCluster, flags: string, reach: Reach): string =>
  `${pluginFor(reach)} import ${metadata.name} ${flags}`;

/** Whether the data is copied once by a snapshot, instead of the members being replaced one by one. */
const isSnapshotMode = ({ spec }: EtcdCluster): boolean =>
  spec.bootstrap?.import?.mode === "Snapshot";

const section = (title: string, lines: readonly string[]): string =>
  lines.length === 0
    ? ""
    : `\n${title}\n${[...new Set(lines)].map((it) => `  - ${it}\n`).join("")}`;

export function adviceBefore(
  { changed, dropped, warnings }: ImportDraft,
  cluster: EtcdCluster,
): string {
  const [alias] = cluster.spec.serviceAliases ?? [];
  const precautions = isSnapshotMode(cluster)
    ? ["Stop all writers. Writes after the snapshot are not carried over."]
    : [
        `Applications that use the pods' names or the headless Service must move to ${alias ? `Service ${alias}` : "another Service"} first.`,
        "Run no helm upgrade or rollback of the old release, and suspend Argo CD or Flux for it. They put the replicas and the selector back, and Bitnami's pre-upgrade hook removes the new members.",
      ];
  return `${section("Changed:", changed)}${section("Not carried over:", dropped)}${section("Before the move:", [...warnings, ...precautions])}\n`;
}

export function adviceAfter(cluster: EtcdCluster, reach: Reach): string {
  const { name } = cluster.metadata;
  const kubectl = kubectlFor(reach);
  const aliases = cluster.spec.serviceAliases ?? [];
  const selector = JSON.stringify([
    { op: "add", path: "/spec/selector", value: aliasSelector(cluster) },
  ]);
  const trust = `Give the applications the certificates in Secret ${name}-client. The new members have their own CA.`;
  const v2Keys =
    "Copy the old cluster's v2 keys with quoin util v2-copy: see docs/v2.md#moving-data";
  const pointing = [
    ...(cluster.spec.etcdOptions?.enableV2 ? [v2Keys] : []),
    ...(tlsOf(cluster).client === "Operator" ? [trust] : []),
    `Point the applications at Service ${name}-client, and start them.`,
    ...aliases.map(
      (it) => `Or keep their address: ${kubectl} patch service ${it} --type=json -p '${selector}'`,
    ),
  ];
  return section("Left to do (docs/migration.md#clean-up):", [
    ...(isSnapshotMode(cluster) ? pointing : []),
    ...aliases.map(
      (it) =>
        `Keep Service ${it} through a helm upgrade: ${kubectl} annotate service ${it} helm.sh/resource-policy=keep\n    helm uninstall DELETES IT even so, unless the chart's values had that annotation. Move the applications to Service ${name}-client before that.`,
    ),
    "Remove the old etcd from its chart (etcd.enabled=false) or from Git. Any other upgrade or sync would start the old pods again, and point the Service at them.",
    "Delete the old volumes once you trust the new cluster.",
    `Delete the NetworkPolicies that only the move needed: ${kubectl} delete networkpolicy --ignore-not-found ${movePolicies.map((it) => name + it).join(" ")}`,
  ]);
}

/** The backups are deleted first, because their finished pods keep the PVC from being deleted. */
export function adviceAfterAbort({ metadata: { name } }: EtcdCluster, reach: Reach): string {
  const command = (words: string, label: string): string =>
    `  ${kubectlFor(reach)} ${words} -l ${label}=${name}\n`;
  return [
    "A new attempt reuses the import's other objects. To delete them, with the backups on their volume:\n",
    command("delete etcdbackup", labelLastBackupOf),
    command("delete etcdbackupschedule,secret,networkpolicy,pvc", labelImport),
    "The volumes of new members that have voted are kept. To list them:\n",
    command("get pvc", labelDetached),
  ].join("");
}

/** A section of `kubectl quoin status`. Empty once the import has ended, unless an action or a warning is left. */
export function describeImport(cluster: EtcdCluster, reach: Reach): string {
  const importStatus = cluster.status?.import;
  if (
    importStatus === undefined ||
    !(isImporting(cluster) || importStatus.action || importStatus.movedRevision)
  )
    return "";
  const rows = {
    "old members": importStatus.oldMembers?.join(", "),
    compared: importStatus.comparedRevision && `equal at revision ${importStatus.comparedRevision}`,
    backup: importStatus.backup,
    copied: importStatus.snapshotRevision && `revision ${importStatus.snapshotRevision}`,
    WARNING:
      importStatus.movedRevision &&
      `the old cluster kept writing up to revision ${importStatus.movedRevision}; those writes are not in this one`,
    "waits for": importStatus.action?.command,
    "to go on":
      (isImporting(cluster) || importStatus.action) &&
      importCommand(cluster, importStatus.phase === "Returning" ? "--abort" : "--apply", reach),
  };
  const lines = Object.entries(rows).map(([title, text]) =>
    text ? `  ${title.padEnd(12)} ${text}\n` : "",
  );
  return `IMPORT${importStatus.sourceVersion ? ` from etcd ${importStatus.sourceVersion}` : ""}: ${importStatus.phase}\n${lines.join("")}`;
}

/** A request during an import would stay in the spec, and take effect unexpectedly right after the import. */
export function refuseDuringImport(cluster: EtcdCluster, what: string, reach: Reach): void {
  if (!isImporting(cluster)) return;
  throw new Refusal(
    `${what} must wait until the import has completed; it is in phase ${cluster.status?.import?.phase}. To go on with it: ${importCommand(cluster, "--apply", reach)}`,
  );
}
