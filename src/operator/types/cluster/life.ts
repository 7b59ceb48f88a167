/**
 * Decodes where a cluster is in its life, and which epoch it holds. Status stores both as optional
 * fields, and only this file knows what their absence means. See
 * src/operator/cluster/DESIGN.md#states.
 */

import type { EtcdClusterStatus } from "../generated/status.ts";

/**
 * The first member is getting its data, and no client depends on it yet. A standby stays in this
 * state until it is promoted.
 */
export interface Seeding {
  readonly kind: "Seeding";
  readonly token: string;
  readonly seed: string;
}

export type Life =
  /** Nothing is latched, and no object may be created. */
  | { readonly kind: "New" }
  | Seeding
  /** The cluster has taken over existing volumes, whose members it has not accepted yet. */
  | { readonly kind: "Adopting"; readonly token: string }
  /** The members have answered with this ID, and the Services select them. */
  | {
      readonly kind: "Formed";
      readonly token: string;
      readonly clusterId: string;
      /** How the present members began. The learner of an import counts as a seed. */
      readonly origin: "Seed" | "Adoption";
    };

/** What a side of a pair knows about its own epoch. `claim` is the ID of its last claim. */
export type HeldEpoch =
  /** It has made no claim, or the CRD does not store one. */
  | { readonly kind: "None" }
  /** The members serve by a consent that the user gave at `forcedAt`, and have yet to make their claim. */
  | { readonly kind: "Forced"; readonly claim: string; readonly forcedAt: string }
  /** A Job has claimed an epoch when it reopened the cluster. The operator has yet to read its number. */
  | { readonly kind: "Unread"; readonly claim: string }
  | {
      readonly kind: "Claimed";
      readonly claim: string;
      readonly number: number;
      /** The `epochScope` of `number`. */
      readonly scope: string | undefined;
      /** When the operator last saw the claim succeed (RFC 3339). */
      readonly confirmedAt: string | undefined;
    };

type WithStatus = { readonly status?: EtcdClusterStatus };

export function lifeOf({ status }: WithStatus): Life {
  const { clusterToken, seed, clusterID: clusterId } = status ?? {};
  // The token is latched before the other two, or with them.
  const token = clusterToken ?? "";
  if (clusterId !== undefined)
    return { kind: "Formed", token, clusterId, origin: seed === undefined ? "Adoption" : "Seed" };
  if (seed !== undefined) return { kind: "Seeding", token, seed };
  return clusterToken === undefined ? { kind: "New" } : { kind: "Adopting", token };
}

/** Whether the cluster has data that clients may have written. It must then never get a first seed. */
export const hasOwnData = ({ kind }: Life): boolean => kind === "Adopting" || kind === "Formed";

export function epochOf({ status }: WithStatus): HeldEpoch {
  if (status?.turn === undefined) return { kind: "None" };
  const { claim, number, scope, confirmedAt, forcedAt } = status.turn;
  if (number !== undefined) return { kind: "Claimed", claim, number, scope, confirmedAt };
  return forcedAt === undefined ? { kind: "Unread", claim } : { kind: "Forced", claim, forcedAt };
}
