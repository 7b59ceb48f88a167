/**
 * Builds the EtcdCluster that replaces the StatefulSet of a running etcd. It changes nothing in
 * Kubernetes.
 */
import { UsageError } from "../../cli/index.ts";
import { podSelector } from "../../operator/cluster/objects/index.ts";
import {
  apiVersion,
  type BootstrapImport,
  type EtcdCluster,
  kind,
} from "../../operator/types/index.ts";
import { findAliases, oldEndpoints, warnOfPodNames } from "./addresses.ts";
import type { ImportDraft } from "./draft.ts";
import { translatePassword, translateTokens } from "./login.ts";
import { translatePolicies } from "./network-policy.ts";
import { checkAllowed, findOperators } from "./operator.ts";
import { passedArgs, reportRest, translateOptions } from "./options.ts";
import { translatePlacement } from "./placement.ts";
import { addSchedule } from "./schedule.ts";
import { translateResources, translateStorage } from "./sizes.ts";
import { translateTls } from "./tls.ts";

/** The objects that the cluster needs, and the notes for the user, are added to the draft. */
export async function translate(draft: ImportDraft): Promise<EtcdCluster> {
  const options = translateOptions(draft);
  const { storage, quotaBackendBytes } = translateStorage(draft, options.quotaBackendBytes);
  const serviceAliases = await findAliases(draft);
  const base: EtcdCluster = {
    apiVersion,
    kind,
    metadata: { name: draft.name, namespace: draft.context.namespace },
    spec: {
      replicas: replicasOf(draft),
      storage,
      ...(serviceAliases.length > 0 && { serviceAliases }),
    },
  };
  const { tls, access } = await translateTls(draft, base);
  const tokens = await translateTokens(draft);
  const extraArgs = [...tokens.args, ...passedArgs(draft)];
  const pod = { ...translatePlacement(draft, podSelector(base)), ...tokens.pod };
  const spec = {
    ...base.spec,
    bootstrap: { import: { ...importOf(draft, await addSchedule(draft, storage)), ...access } },
    ...(await translatePassword(draft)),
    tls,
    etcdOptions: { ...options, quotaBackendBytes },
    ...(extraArgs.length > 0 && { extraArgs }),
    resources: translateResources(draft),
    ...(Object.keys(pod).length > 0 && { pod }),
  };
  const operators = await findOperators(draft);
  checkAllowed(draft, { ...base, spec }, operators);
  await translatePolicies(draft, podSelector(base), operators);
  await warnOfPodNames(draft);
  reportRest(draft);
  return { ...base, spec };
}

function replicasOf({ flags, replicas }: ImportDraft): number {
  const wanted = Number(flags.replicas ?? replicas);
  const least = flags.snapshot ? 1 : replicas;
  if (Number.isInteger(wanted) && wanted >= least) return wanted;
  throw new UsageError(
    `set --replicas to a whole number of at least ${least}; it is "${flags.replicas}"`,
  );
}

function importOf(draft: ImportDraft, schedule: string | undefined): BootstrapImport {
  const endpoints = oldEndpoints(draft);
  if (draft.flags.snapshot) return { mode: "Snapshot", endpoints };
  const backup =
    schedule === undefined ? { skipBackup: true } : { backup: { scheduleRef: { name: schedule } } };
  return { statefulSet: draft.set.metadata.name, endpoints, ...backup };
}
