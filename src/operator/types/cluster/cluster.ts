/** The EtcdCluster resource. */
import type { KubeObject } from "../../runtime/objects.ts";
import type { EtcdClusterSpec } from "../generated/spec.ts";
import type { EtcdClusterStatus, MemberStatus } from "../generated/status.ts";

export const apiGroup = "quoin.dev";
export const apiVersion = "quoin.dev/v1alpha1";
export const kind = "EtcdCluster";

export type LogFigures = Pick<
  MemberStatus,
  "lastLogTerm" | "lastLogIndex" | "revision" | "logReadAt"
>;

export type EtcdCluster = KubeObject<EtcdClusterSpec, EtcdClusterStatus> & {
  readonly spec: EtcdClusterSpec;
};

/** The members are stopped, or are being stopped, on purpose. */
export function isHibernated(cluster: Pick<EtcdCluster, "status"> | undefined): boolean {
  const phase = cluster?.status?.hibernation?.phase;
  return phase === "Stopping" || phase === "Hibernated";
}

/** The members are stopped on purpose, or have not formed a quorum since. */
export const isHibernatedOrWaking = (cluster: EtcdCluster | undefined): boolean =>
  isHibernated(cluster) || cluster?.status?.hibernation?.phase === "Waking";
