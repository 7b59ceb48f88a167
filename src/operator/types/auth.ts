/** Authentication of an EtcdCluster, and the resources EtcdUser and EtcdRole. */

import type { KubeObject } from "../runtime/objects.ts";
import type { Problem, Summary } from "./conditions/conditions.ts";
import type { Reason } from "./conditions/reasons.ts";
import type { EtcdRoleSpec, EtcdUserSpec, UserAuthentication } from "./generated/spec.ts";
import type { EtcdRoleStatus, EtcdUserStatus } from "./generated/status.ts";

export type AuthProblem = Problem<Reason<"cluster", "status.auth">>;

/** The state of an EtcdUser or an EtcdRole. */
export type UserSummary = Summary<Reason<"user", "Ready">>;

export type EtcdRole = KubeObject<EtcdRoleSpec, EtcdRoleStatus> & { readonly spec: EtcdRoleSpec };
export type EtcdUser = KubeObject<EtcdUserSpec, EtcdUserStatus> & { readonly spec: EtcdUserSpec };

/** The name of a user or role in its cluster. */
export const nameInCluster = ({ spec, metadata }: EtcdUser | EtcdRole): string =>
  spec.name ?? metadata.name;

export const authenticationOf = ({ spec }: EtcdUser): NonNullable<UserAuthentication["type"]> =>
  spec.authentication?.type ?? "Certificate";
