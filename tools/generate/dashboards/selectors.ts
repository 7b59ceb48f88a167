// Selects the series of the cluster that a dashboard's variables name.

const selector =
  (label: string) =>
  (metric: string, ...matchers: string[]): string =>
    `${metric}{${['namespace="$namespace"', `${label}="$cluster"`, ...matchers].join(", ")}}`;

/** A series of the members. The chart's PodMonitor copies the pod's label quoin.dev/cluster. */
export const member = selector("quoin_dev_cluster");
/** A series that the operator makes from the cluster's status. */
export const status = selector("name");
/** A series that the operator makes for each of the cluster's backup schedules. */
export const backup = selector("cluster");
