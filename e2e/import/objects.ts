// The objects that every old cluster has: the StatefulSet `etcd`, and the Services `etcd` and `etcd-headless`.

/** The data that an old cluster begins with. */
export const preloadMb = Number(process.env["E2E_IMPORT_MB"] ?? 2);
export const volumeSize = `${Math.max(8, Math.ceil(preloadMb / 128))}Gi`;
export const quotaBytes = Math.max(2048, 4 * preloadMb) * 2 ** 20;

export interface Release {
  readonly namespace: string;
  readonly image: string;
  readonly replicas: number;
}

interface Workload {
  readonly selector: object;
  readonly labels: object;
  readonly container: object;
  readonly volumes: readonly object[];
}

export const domainOf = (namespace: string): string =>
  `${namespace}.svc.${process.env["DNS_DOMAIN"] ?? "cluster.local"}`;

export const hostOf = (namespace: string, pod: string): string =>
  `${pod}.etcd-headless.${domainOf(namespace)}`;

export const podNames = (replicas: number): string[] =>
  Array.from({ length: replicas }, (_, i) => `etcd-${i}`);

export const initialCluster = ({ namespace, replicas }: Release, scheme: string): string =>
  podNames(replicas)
    .map((pod) => `${pod}=${scheme}://${hostOf(namespace, pod)}:2380`)
    .join(",");

export const fromField = (name: string, fieldPath: string) => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

export const secret = (name: string, stringData: object) => ({
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name },
  stringData,
});

const ports = Object.entries({ client: 2379, peer: 2380 });

export function workload(
  { image, replicas }: Release,
  { selector, labels, container, volumes }: Workload,
): object[] {
  const service = (name: string, more?: object) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name, labels },
    spec: {
      selector,
      ports: ports.map(([name, port]) => ({ name, port, targetPort: name })),
      ...more,
    },
  });
  const etcd = {
    name: "etcd",
    image,
    ports: ports.map(([name, containerPort]) => ({ name, containerPort })),
    resources: { requests: { cpu: "100m", memory: "256Mi" } },
    securityContext: {
      runAsUser: 1001,
      runAsNonRoot: true,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ["ALL"] },
      seccompProfile: { type: "RuntimeDefault" },
    },
    ...container,
  };
  const claim = {
    accessModes: ["ReadWriteOnce"],
    resources: { requests: { storage: volumeSize } },
  };
  const spec = {
    replicas,
    serviceName: "etcd-headless",
    podManagementPolicy: "Parallel",
    selector: { matchLabels: selector },
    template: {
      metadata: { labels },
      spec: { securityContext: { fsGroup: 1001 }, containers: [etcd], volumes },
    },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  };
  return [
    service("etcd"),
    service("etcd-headless", { clusterIP: "None", publishNotReadyAddresses: true }),
    { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "etcd", labels }, spec },
  ];
}
