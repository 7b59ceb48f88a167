/** Command line of `quoin operator`. */
import { isIPv6 } from "node:net";
import {
  Flags,
  flag,
  type GivenFlags,
  type Invocation,
  inSection,
  parseFlags,
  UsageError,
} from "../cli/index.ts";
import { parseDomain } from "./cluster-domain.ts";
import type { Confinement } from "./types/index.ts";

export interface OperatorOptions {
  /** Empty: all namespaces. */
  readonly watchNamespaces: readonly string[];
  readonly leaderElect: boolean;
  readonly leaderElectionNamespace: string;
  /** Name of the Lease. Separate installations in one namespace need different names. */
  readonly leaderElectionName: string;
  readonly metricsBindAddress: string;
  readonly healthProbeBindAddress: string;
  /** Empty: $KUBECONFIG or ~/.kube/config, then the service account. */
  readonly kubeconfig: string;
  /** Image of members whose cluster names none. */
  readonly serverImage: string;
  /** TLS mode of new clusters that set none in spec.tls. */
  readonly defaultTls: "Operator" | "Disabled";
  /** DNS domain for the certificates of new clusters. Empty: that of the operator's pod. */
  readonly clusterDomain: string;
  /** Who chooses the user and group of new clusters' pods. Auto: Assigned on OpenShift, else Fixed. */
  readonly podIds: (typeof podIdModes)[number];
  /**
   * What the authors of EtcdClusters may use. Absent with --untrusted-namespaces=false, which allows
   * everything.
   */
  readonly confinement?: Confinement;
  readonly logLevel: "debug" | "info" | "warn" | "error";
  readonly workers: number;
  /** Unique per process. */
  readonly identity: string;
  /** Only check the installation, then exit. */
  readonly check: boolean;
}

const tlsModes = ["Operator", "Disabled"] as const;
const podIdModes = ["Auto", "Fixed", "Assigned"] as const;
const serviceTypes = ["ClusterIP", "NodePort", "LoadBalancer"] as const;
const booleans = ["true", "false"] as const;
const levels = ["debug", "info", "warn", "error"] as const;

export const operatorFlags = [
  flag("--watch-namespaces=A,B", "the namespaces to serve (default $WATCH_NAMESPACES, else all)"),
  flag("--kubeconfig=FILE", "(default: kubectl's, then the service account)"),
  flag("--log-level=debug|info|warn|error", "(default info)"),
  flag(
    "--check",
    "only check that the definitions are installed and that an operator holds the Lease. It waits up to a minute, and exits with 0 or 1",
  ),
  ...inSection("New clusters", [
    flag(
      "--server-image=IMAGE",
      "the image of members whose cluster names none (default $QUOIN_SERVER_IMAGE, else quoin:dev)",
    ),
    flag(
      "--default-tls=Operator|Disabled",
      "for clusters that set no mode in spec.tls: a CA for each cluster, or no TLS (default Operator)",
    ),
    flag(
      "--cluster-domain=DOMAIN",
      "Kubernetes' DNS domain, for certificates (default: from /etc/resolv.conf, else cluster.local)",
    ),
    flag(
      "--pod-ids=Auto|Fixed|Assigned",
      "the pods' user and group: 65532 (Fixed), or left to admission (Assigned). The default Auto is Assigned on OpenShift",
    ),
  ]),
  ...inSection("Untrusted namespaces", [
    flag(
      "--untrusted-namespaces=true|false",
      "allow only the ClusterIssuers, Service types and hosts of imports that the next flags list (default true)",
      { whenBare: "true" },
    ),
    flag(
      "--allowed-cluster-issuers=A,B",
      "names of ClusterIssuers, or Kind.group/name for an external issuer (default none)",
    ),
    flag("--allowed-service-types=A,B", "NodePort, LoadBalancer or both (default: only ClusterIP)"),
    flag(
      "--allowed-import-hosts=A,B",
      "names or addresses that an import may have in its endpoints (default: only pods of the cluster's namespace)",
    ),
  ]),
  ...inSection("The process", [
    flag("--leader-elect=true|false", "elect one active replica (default true)", {
      whenBare: "true",
    }),
    flag(
      "--leader-election-namespace=NS",
      "the Lease's namespace (default $POD_NAMESPACE, else quoin-system)",
    ),
    flag("--leader-election-name=NAME", "the Lease's name (default quoin-operator)"),
    flag("--metrics-bind-address=ADDRESS", "Prometheus metrics (default :8080)"),
    flag("--health-probe-bind-address=ADDRESS", "/healthz and /readyz (default :8081)"),
    flag("--workers=N", "objects that are reconciled at the same time (default 4)"),
  ]),
];

type Given = GivenFlags<(typeof operatorFlags)[number]>;
type Variables = Readonly<Record<string, string | undefined>>;

/** For a program that runs the operator in its own process. Throws UsageError. */
export function parseOptions(argv: readonly string[], env: Variables): OperatorOptions {
  const flags = new Flags(operatorFlags);
  return optionsOf({ flags, env, args: parseFlags(argv, flags).args });
}

/** Throws a UsageError that names the flag. */
export function optionsOf({
  flags,
  args,
  env,
}: Pick<Invocation, "flags" | "args" | "env">): OperatorOptions {
  if (args.length > 0)
    throw new UsageError(`remove ${args.join(" ")}: the operator takes only flags`);
  const values: Given = Object.fromEntries(flags.given);
  const workers = Number(values.workers ?? "4");
  if (!Number.isInteger(workers) || workers < 1 || workers > 64) {
    throw new UsageError(`set --workers between 1 and 64; it is ${JSON.stringify(values.workers)}`);
  }
  return {
    watchNamespaces: listOf(values["watch-namespaces"] ?? env["WATCH_NAMESPACES"]),
    leaderElect: oneOf("leader-elect", values["leader-elect"] ?? "true", booleans) === "true",
    leaderElectionNamespace:
      values["leader-election-namespace"] ?? env["POD_NAMESPACE"] ?? "quoin-system",
    leaderElectionName: values["leader-election-name"] ?? "quoin-operator",
    metricsBindAddress: values["metrics-bind-address"] ?? ":8080",
    healthProbeBindAddress: values["health-probe-bind-address"] ?? ":8081",
    kubeconfig: values.kubeconfig ?? "",
    serverImage: values["server-image"] ?? env["QUOIN_SERVER_IMAGE"] ?? "quoin:dev",
    defaultTls: oneOf("default-tls", values["default-tls"] ?? "Operator", tlsModes),
    clusterDomain: domainFlag(values["cluster-domain"] ?? ""),
    podIds: oneOf("pod-ids", values["pod-ids"] ?? "Auto", podIdModes),
    ...confinementOf(values),
    logLevel: oneOf("log-level", values["log-level"] ?? "info", levels),
    workers,
    identity: `${env["POD_NAME"] ?? env["HOSTNAME"] ?? "operator"}_${crypto.randomUUID()}`,
    check: values.check ?? false,
  };
}

const listOf = (text = ""): string[] => text.split(",").filter((it) => it !== "");

function confinementOf(values: Given): Pick<OperatorOptions, "confinement"> {
  const issuers = "allowed-cluster-issuers";
  const types = "allowed-service-types";
  const hosts = "allowed-import-hosts";
  const given = values["untrusted-namespaces"] ?? "true";
  if (oneOf("untrusted-namespaces", given, booleans) === "false") {
    const uselessFlag = ([issuers, types, hosts] as const).find(
      (name) => values[name] !== undefined,
    );
    if (uselessFlag === undefined) return {};
    throw new UsageError(
      `remove --${uselessFlag}: with --untrusted-namespaces=false it limits nothing`,
    );
  }
  const clusterIssuers = listOf(values[issuers]);
  const bad = clusterIssuers.find((it) => !/^([A-Za-z0-9]+\.[-a-z0-9.]+\/)?[-a-z0-9.]+$/.test(it));
  if (bad !== undefined) {
    throw new UsageError(`list names or Kind.group/name in --${issuers}; it has "${bad}"`);
  }
  const allowed = listOf(values[types]).map((it) => oneOf(types, it, serviceTypes));
  const importHosts = listOf(values[hosts]).map(importHost);
  return { confinement: { clusterIssuers, serviceTypes: allowed, importHosts } };
}

/** In the form that a parsed URL gives it, without the brackets of an IPv6 address. */
function importHost(text: string): string {
  if (isIPv6(text)) return new URL(`http://[${text}]`).hostname.slice(1, -1);
  if (/^[-a-z0-9.]+$/i.test(text)) return text.toLowerCase().replace(/\.$/, "");
  throw new UsageError(
    `list names or addresses without a port in --allowed-import-hosts; it has "${text}"`,
  );
}

function domainFlag(value: string): string {
  const domain = value === "" ? "" : parseDomain(value);
  if (domain !== undefined) return domain;
  throw new UsageError(
    `set --cluster-domain to a DNS name such as cluster.local; it is "${value}"`,
  );
}

function oneOf<T extends string>(name: string, value: string, allowed: readonly T[]): T {
  const found = allowed.find((it) => it === value);
  if (found !== undefined) return found;
  throw new UsageError(`set --${name} to one of ${allowed.join(", ")}; it is "${value}"`);
}
