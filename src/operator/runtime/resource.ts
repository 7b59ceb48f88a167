/** Describes API resources and their URL paths, and lists the built-in ones that are used. */
export interface Resource {
  /** Empty for the core group. */
  readonly group: string;
  readonly apiVersion: string;
  readonly kind: string;
  readonly plural: string;
  /** For example "status". Appended to an object's path. */
  readonly subresource?: string;
  /**
   * An older installation may lack the permissions. A failing watch then does not make
   * the operator unhealthy.
   */
  readonly optional?: boolean;
  /** Every write is strict, so the API server refuses an unknown field instead of dropping it. */
  readonly strict?: boolean;
}

export const resource = (apiVersion: string, kind: string, plural: string): Resource => ({
  group: apiVersion.includes("/") ? (apiVersion.split("/")[0] ?? "") : "",
  apiVersion,
  kind,
  plural,
});

export const builtIn = {
  pods: resource("v1", "Pod", "pods"),
  services: resource("v1", "Service", "services"),
  secrets: resource("v1", "Secret", "secrets"),
  volumes: resource("v1", "PersistentVolumeClaim", "persistentvolumeclaims"),
  statefulSets: resource("apps/v1", "StatefulSet", "statefulsets"),
  deployments: { ...resource("apps/v1", "Deployment", "deployments"), optional: true },
  jobs: resource("batch/v1", "Job", "jobs"),
  cronJobs: resource("batch/v1", "CronJob", "cronjobs"),
  budgets: resource("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets"),
  leases: resource("coordination.k8s.io/v1", "Lease", "leases"),
  events: resource("events.k8s.io/v1", "Event", "events"),
} as const;

/** Path of a collection, in one namespace or in all. */
export function resourcePath(target: Resource, namespace?: string): string {
  const root = target.group === "" ? "/api/v1" : `/apis/${target.apiVersion}`;
  return namespace === undefined
    ? `${root}/${target.plural}`
    : `${root}/namespaces/${encodeURIComponent(namespace)}/${target.plural}`;
}

export const objectPath = (target: Resource, namespace: string | undefined, name: string): string =>
  `${resourcePath(target, namespace)}/${encodeURIComponent(name)}${target.subresource ? `/${target.subresource}` : ""}`;
