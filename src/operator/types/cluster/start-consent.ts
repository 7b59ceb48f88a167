/** The annotations that answer the guard. See src/operator/cluster/plan/first-start/DESIGN.md#consents. */

/**
 * Lets a new cluster start although the guard has objections. It is a comma-separated list of the
 * values that the status offers, or the cluster's UID.
 */
export const annotationStartConsent = "quoin.dev/start-consent";

/** Up to 0.16, a user accepted an empty start by setting this to status.lineage. That still counts. */
export const annotationAcceptEmptyStart = "quoin.dev/accept-empty-start";
