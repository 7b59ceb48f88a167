// What the end-to-end tests share.

export { root } from "../../rigs/checkout.ts";
export { until } from "../../rigs/until.ts";
export { type Access, credentialsIn, presented, secretField } from "./access.ts";
export { Backups } from "./backups.ts";
export {
  condition,
  createNamespace,
  deleteNamespace,
  manifest,
  requestCpuByDefault,
  TestCluster,
} from "./cluster.ts";
export { CommandFailed, execute, kubectlQuoin } from "./commands.ts";
export { destroyAll, destroyVolumes } from "./disaster.ts";
export { api, image, kubectl } from "./environment.ts";
export { assertSame, contents, fill, hashes } from "./keyspace.ts";
export { cutOff, loadImage, MemberDisk, powerOff, powerOn } from "./nodes.ts";
export { on, prepareNamespace, secondsSince, useNamespace } from "./on-cluster.ts";
export {
  installOperator,
  killLeadingOperator,
  leadingOperator,
  leaseHolder,
  operatorMetrics,
  removeOperator,
} from "./operator.ts";
export { freeze, killProcess, processOf } from "./processes.ts";
export { imageSpecOf, installRelease, loadRelease } from "./releases.ts";
export { RestartRecord } from "./restart-record.ts";
export { Restores } from "./restores.ts";
export { TestS3 } from "./s3.ts";
export { Stranger } from "./stranger.ts";
export { applySecretsAndUsers } from "./users.ts";
export { useVault } from "./vault.ts";
export { Writers } from "./writers.ts";
