// A stand-in for a release of Bitnami's chart: 8 with etcd 3.5, or 12 with etcd 3.6.

import { generateKeyPairSync } from "node:crypto";
import {
  domainOf,
  fromField,
  hostOf,
  initialCluster,
  quotaBytes,
  type Release,
  secret,
  workload,
} from "./objects.ts";

export const rootUser = { name: "root", password: "of the old cluster" };
const tokenFolder = "/opt/bitnami/etcd/certs/token/";

export function bitnamiObjects(
  release: Release,
  version: "3.5" | "3.6",
  hasIdleHook = false,
): object[] {
  const isOld = version === "3.5";
  const selector = {
    "app.kubernetes.io/name": "etcd",
    "app.kubernetes.io/instance": "etcd",
    ...(!isOld && { "app.kubernetes.io/component": "etcd" }),
  };
  const labels = {
    ...selector,
    "app.kubernetes.io/managed-by": "Helm",
    "helm.sh/chart": isOld ? "etcd-8.12.0" : "etcd-12.0.18",
  };
  const preStop = {
    exec: { command: [hasIdleHook ? "true" : "/opt/bitnami/scripts/etcd/prestop.sh"] },
  };
  const secretKeyRef = { name: "etcd", key: "etcd-root-password" };
  const container = {
    env: [
      fromField("MY_POD_IP", "status.podIP"),
      fromField("MY_POD_NAME", "metadata.name"),
      { name: "ETCD_ROOT_PASSWORD", valueFrom: { secretKeyRef } },
      ...Object.entries(variables(release)).map(([name, value]) => ({ name, value })),
    ],
    ...(isOld && release.replicas > 1 && { lifecycle: { preStop } }),
    readinessProbe: {
      httpGet: { path: "/health", port: 2379 },
      periodSeconds: 2,
      timeoutSeconds: 5,
      failureThreshold: 5,
    },
    volumeMounts: [
      { name: "data", mountPath: "/bitnami/etcd" },
      { name: "etcd-jwt-token", mountPath: tokenFolder, readOnly: true },
    ],
  };
  const volumes = [
    { name: "etcd-jwt-token", secret: { secretName: "etcd-jwt-token", defaultMode: 0o400 } },
  ];
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return [
    secret(secretKeyRef.name, { [secretKeyRef.key]: rootUser.password }),
    secret("etcd-jwt-token", {
      "jwt-token.pem": privateKey.export({ type: "pkcs1", format: "pem" }),
    }),
    ...workload(release, { selector, labels, container, volumes }),
  ];
}

function variables(release: Release): Record<string, string> {
  const domain = domainOf(release.namespace);
  const host = hostOf(release.namespace, "$(MY_POD_NAME)");
  return {
    BITNAMI_DEBUG: "false",
    MY_STS_NAME: "etcd",
    ETCDCTL_API: "3",
    ETCD_ON_K8S: "yes",
    ETCD_START_FROM_SNAPSHOT: "no",
    ETCD_DISASTER_RECOVERY: "no",
    ETCD_NAME: "$(MY_POD_NAME)",
    ETCD_DATA_DIR: "/bitnami/etcd/data",
    ETCD_LOG_LEVEL: "info",
    ALLOW_NONE_AUTHENTICATION: "no",
    ETCD_AUTH_TOKEN: `jwt,priv-key=${tokenFolder}jwt-token.pem,sign-method=RS256,ttl=10m`,
    ETCD_ADVERTISE_CLIENT_URLS: `http://${host}:2379,http://etcd.${domain}:2379`,
    ETCD_LISTEN_CLIENT_URLS: "http://0.0.0.0:2379",
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://${host}:2380`,
    ETCD_LISTEN_PEER_URLS: "http://0.0.0.0:2380",
    ETCD_CLUSTER_DOMAIN: `etcd-headless.${domain}`,
    ETCD_AUTO_COMPACTION_MODE: "revision",
    ETCD_AUTO_COMPACTION_RETENTION: "1000",
    ETCD_QUOTA_BACKEND_BYTES: String(quotaBytes),
    ...(release.replicas > 1 && {
      ETCD_INITIAL_CLUSTER_TOKEN: "etcd-cluster-k8s",
      ETCD_INITIAL_CLUSTER_STATE: "new",
      ETCD_INITIAL_CLUSTER: initialCluster(release, "http"),
      // These members cut their log, so that a new one needs a snapshot. A lone member sends its whole log.
      ETCD_SNAPSHOT_COUNT: "5500",
    }),
  };
}
