/** The planners of the resources beside EtcdCluster. Each checks the rules on every message of its plan, and the fields of its status. */
import * as auth from "../../../src/operator/auth/plan/plan.ts";
import * as backup from "../../../src/operator/backup/plan/backup.ts";
import * as schedule from "../../../src/operator/backup/plan/schedule.ts";
import type { StatusPlan } from "../../../src/operator/backup/plan/types.ts";
import * as restore from "../../../src/operator/restore/plan/plan.ts";
import { admitted } from "./crd-fields.ts";
import { checkMessage } from "./message-rules.ts";

interface WithConditions {
  readonly conditions?: readonly { readonly reason: string; readonly message: string }[];
}

/** Also checks the status that follows if the API server refuses the step. */
function checked<Status extends WithConditions>(
  kind: string,
  plan: StatusPlan<Status>,
): StatusPlan<Status> {
  const refused = plan.refused?.("admission has denied the request. Ask for an exception");
  for (const status of [plan.status, refused]) {
    status?.conditions?.forEach(checkMessage);
    admitted(kind, "status", status);
  }
  for (const notice of [plan.notice, plan.ifNamespaceEnds?.notice]) checkMessage(notice ?? {});
  plan.archiveNotices?.forEach(checkMessage);
  return plan;
}

export const planBackup: typeof backup.planBackup = (observed) =>
  checked("EtcdBackup", backup.planBackup(observed));

export const planSchedule: typeof schedule.planSchedule = (observed) =>
  checked("EtcdBackupSchedule", schedule.planSchedule(observed));

export const planRestore: typeof restore.planRestore = (observed) => {
  const plan = restore.planRestore(observed);
  plan.status.conditions?.forEach(checkMessage);
  admitted("EtcdRestore", "status", plan.status);
  return plan;
};

export const planAuth: typeof auth.planAuth = (observed) => {
  const plan = auth.planAuth(observed);
  checkMessage(plan.status ?? {});
  admitted("EtcdCluster", "status", { auth: plan.status });
  for (const { summary } of plan.tasks) checkMessage(summary ?? {});
  return plan;
};
