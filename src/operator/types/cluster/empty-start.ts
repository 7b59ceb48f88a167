/**
 * status.emptyStart of a cluster that found no backup to restore, and started without data. The
 * operator then searches other storage folders, and reports earlier data that the user may have
 * meant. See src/operator/cluster/plan/empty-start/DESIGN.md#empty-starts.
 */

/**
 * The user sets this on the cluster to accept an empty start. Its value must be status.lineage,
 * which differs for each new cluster. So an annotation that was left in Git does not accept the
 * next empty start too.
 */
export const annotationAcceptEmptyStart = "quoin.dev/accept-empty-start";

/**
 * Lets a new cluster start although the guard has objections. It is a comma-separated list of the
 * values that the status offers, or the cluster's UID.
 */
export const annotationStartConsent = "quoin.dev/start-consent";
