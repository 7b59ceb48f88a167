/** Carries out the plan of an EtcdRestore: writes its status and creates or deletes one object. */

import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../ports/index.ts";
import { lookUpJobName } from "../cluster/objects/index.ts";
import { requestOf } from "../cluster/observe/index.ts";
import type { ControllerOptions } from "../reconcile.ts";
import { isConflict, KubeError, orUndefined, timeText } from "../runtime/index.ts";
import {
  type EtcdBackup,
  type EtcdRestore,
  type KubeObject,
  resourceOf,
  resources,
} from "../types/index.ts";
import { inPhase } from "./plan/status.ts";
import type { RestorePlan } from "./plan/types.ts";

/** Writes status if it changed. A new phase is also logged and recorded as an Event. */
export async function writeStatus(
  restore: EtcdRestore,
  { status }: RestorePlan,
  logger: Logger,
  c: ControllerOptions,
  signal: AbortSignal,
): Promise<EtcdRestore> {
  if (isDeepStrictEqual(status, restore.status)) return restore;
  const { phase = "Pending", message = "" } = status;
  if (phase !== restore.status?.phase) {
    logger.info("restore entered a new phase", { phase, detail: message });
    const bad = phase === "Failed" || phase === "Rejected";
    const type = bad ? "Warning" : "Normal";
    c.events.record(restore, { type, reason: phase, action: "Restore", note: message });
  }
  return c.api.replaceStatus(resources.etcdRestores, { ...restore, status }, signal);
}

/** Creates or deletes the planned object. If the API server finds it invalid, the restore fails. */
export async function act(
  restore: EtcdRestore,
  { make, remove, endsLookUp }: RestorePlan,
  logger: Logger,
  c: ControllerOptions,
  signal: AbortSignal,
) {
  if (endsLookUp) {
    const { namespace } = restore.metadata;
    const options = { propagation: "Foreground", signal } as const;
    await orUndefined(c.api.delete(resources.jobs, namespace, lookUpJobName(restore), options));
  }
  if (remove !== undefined) {
    const { namespace, name, uid, resourceVersion } = remove.metadata;
    const options = { uid, resourceVersion, signal };
    await orUndefined(c.api.delete(resourceOf(remove.kind), namespace, name, options));
    logger.info("deleted object", { kind: remove.kind, name, request: requestOf(restore) });
  }
  if (make === undefined) return;
  const fail = async (why: string): Promise<void> => {
    const message = `${why}. Nothing was changed.`;
    const status = inPhase(restore, "Failed", message, timeText(c.clock.wallMs()));
    await writeStatus(restore, { status }, logger, c, signal);
  };
  try {
    if (await losesEncryption(make, c, signal)) {
      return await fail(
        "the safety backup would not be encrypted, because the installed EtcdBackup definition has no spec.encryption: apply this operator's definitions, then create a new EtcdRestore",
      );
    }
    await c.api.create(resourceOf(make.kind), make, signal);
    logger.info("created object", {
      kind: make.kind,
      name: make.metadata.name,
      request: requestOf(restore),
    });
  } catch (error) {
    if (isConflict(error)) return; // It exists already. The next reconcile checks who created it.
    // A quota or a policy refuses a Job with 403.
    const refusals = make.kind === resources.jobs.kind ? [403, 422] : [422];
    if (!(error instanceof KubeError) || !refusals.includes(error.status)) throw error;
    await fail(`the API server refuses ${make.kind} ${make.metadata.name}: ${error.message}`);
  }
}

/** Whether the API server would drop a backup's spec.encryption, found by a dry run. */
async function losesEncryption(
  object: KubeObject,
  { api }: ControllerOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const backup = object as EtcdBackup;
  if (object.kind !== resources.etcdBackups.kind || !backup.spec.encryption) return false;
  const stored = await api.create(resources.etcdBackups, backup, signal, "dryRun");
  return stored.spec.encryption === undefined;
}
