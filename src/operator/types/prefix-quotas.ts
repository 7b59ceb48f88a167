/** spec.quotas and status.managedQuotas of an EtcdCluster. */

/** These two fields name a rule. */
export interface QuotaName {
  readonly prefix: string;
  readonly eachChild?: boolean;
}

export interface PrefixQuota extends QuotaName {
  /** A Kubernetes quantity. */
  readonly bytes?: string;
  readonly keys?: number;
  readonly reportOnly?: boolean;
}

/** A rule that is or was in the spec. */
export interface ManagedQuota extends QuotaName {
  /** The token of the incarnation from which it was removed. A restore may bring it back. */
  readonly removedFrom?: string;
}
