// A StatefulSet as users write it themselves: etcd with flags, and mutual TLS for clients and peers.

import type { Recipe } from "../../rigs/tls/certificate-recipes.ts";
import type { Authority } from "../../src/pki/index.ts";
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

/** The Secret `etcd-ca` has the authority with its key. */
export function plainObjects(release: Release, recipe: Recipe, ca: Authority): object[] {
  const { namespace } = release;
  const host = hostOf(namespace, "$(POD_NAME)");
  const container = {
    command: ["etcd"],
    args: [
      "--name=$(POD_NAME)",
      "--data-dir=/var/lib/etcd/data",
      "--listen-client-urls=https://0.0.0.0:2379",
      "--listen-peer-urls=https://0.0.0.0:2380",
      "--listen-metrics-urls=http://0.0.0.0:2381",
      `--advertise-client-urls=https://${host}:2379`,
      `--initial-advertise-peer-urls=https://${host}:2380`,
      `--initial-cluster=${initialCluster(release, "https")}`,
      `--quota-backend-bytes=${quotaBytes}`,
      ...["", "peer-"].flatMap((side) => [
        `--${side}cert-file=/tls/tls.crt`,
        `--${side}key-file=/tls/tls.key`,
        `--${side}trusted-ca-file=/tls/ca.crt`,
        `--${side}client-cert-auth`,
      ]),
    ],
    env: [fromField("POD_NAME", "metadata.name")],
    readinessProbe: {
      httpGet: { path: "/readyz", port: 2381 },
      periodSeconds: 2,
      timeoutSeconds: 5,
    },
    volumeMounts: [
      { name: "data", mountPath: "/var/lib/etcd" },
      { name: "tls", mountPath: "/tls", readOnly: true },
    ],
  };
  const hosts = [hostOf(namespace, "*"), `etcd.${domainOf(namespace)}`];
  const { cert, key } = recipe.leaf(ca, hosts);
  const labels = { app: "etcd" };
  const volumes = [{ name: "tls", secret: { secretName: "etcd-tls" } }];
  return [
    secret("etcd-ca", { "tls.crt": ca.cert, "tls.key": ca.key }),
    secret("etcd-tls", { "ca.crt": ca.cert, "tls.crt": cert, "tls.key": key }),
    ...workload(release, { selector: labels, labels, container, volumes }),
  ];
}
