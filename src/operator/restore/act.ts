/** Carries out the plan of an EtcdRestore: writes its status and creates or deletes one object. */

import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../ports/index.ts";
import { requestOf } from "../cluster/observe/index.ts";
import type { ControllerOptions } from "../reconcile.ts";
import { isConflict, KubeError, orUndefined, timeText } from "../runtime/index.ts";
import { type EtcdRestore, resourceOf, resources } from "../types/index.ts";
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
  { make, remove }: RestorePlan,
  logger: Logger,
  c: ControllerOptions,
  signal: AbortSignal,
) {
  if (remove !== undefined) {
    const { namespace, name, uid, resourceVersion } = remove.metadata;
    const options = { uid, resourceVersion, signal };
    await orUndefined(c.api.delete(resourceOf(remove.kind), namespace, name, options));
    logger.info("deleted object", { kind: remove.kind, name, request: requestOf(restore) });
  }
  if (make === undefined) return;
  try {
    await c.api.create(resourceOf(make.kind), make, signal);
    logger.info("created object", {
      kind: make.kind,
      name: make.metadata.name,
      request: requestOf(restore),
    });
  } catch (error) {
    if (isConflict(error)) return; // It exists already. The next reconcile checks who created it.
    if (!(error instanceof KubeError) || error.status !== 422) throw error;
    const message = `the API server refuses ${make.kind} ${make.metadata.name}: ${error.message}. Nothing was changed.`;
    const status = inPhase(restore, "Failed", message, timeText(c.clock.wallMs()));
    await writeStatus(restore, { status }, logger, c, signal);
  }
}
