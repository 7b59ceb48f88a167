/** The rules for who can reach a cluster. Pure. */
import { isDeepStrictEqual } from "node:util";
import { clusterLabels, podSelector, portOf, ports } from "../../operator/cluster/objects/index.ts";
import { grantsInSpec } from "../../operator/cluster/plan/index.ts";
import {
  type Advice,
  advise,
  type EtcdCluster,
  type IngressRule,
  isHibernated,
  isStandby,
  type Labels,
  lifeOf,
  listingAdvice,
  manualRemedy,
  prefixed,
  restricting,
} from "../../operator/types/index.ts";
import { operatorsOf } from "../import/operator.ts";
import {
  type CheckAnswer,
  type CheckFacts,
  editText,
  failed,
  passed,
  patch,
  restarts,
  run,
  toMend,
  unknown,
} from "./facts.ts";

type Peer = NonNullable<IngressRule["from"]>[number];

const portNames = ["client", "peer"] as const;

export const labelsOfMembers = (cluster: EtcdCluster): Labels => ({
  ...cluster.spec.pod?.labels,
  ...clusterLabels(cluster),
  ...podSelector(cluster),
});

const toSee = ({ plugin, cluster }: CheckFacts, command: string): Advice =>
  advise`To see what the operator waits for, run ${plugin} ${command} ${cluster.metadata.name}`;

export function allowed(facts: CheckFacts): CheckAnswer {
  const operators = operatorsOf(facts.cluster.metadata.namespace ?? "", facts.operators);
  if (operators.some((it) => it.allows === "Everything"))
    return failed(
      "the operator allows every issuer, Service type and import",
      "If only Kubernetes' administrators write Quoin's resources, use --skip=allow-lists",
      toMend("switch the lists on, as docs/security.md#untrusted-namespaces says"),
    );
  const wanted = grantsInSpec(facts.cluster);
  if (wanted.length > 0 && facts.gaps.status) return unknown(facts.gaps.status);
  const { grants = [], problems = [] } = facts.cluster.status ?? {};
  const refused = wanted.find((grant) => !grants.some((it) => isDeepStrictEqual(it, grant)));
  if (refused !== undefined)
    return failed(
      `the operator refuses ${refused.value} in spec.${refused.field}`,
      toMend(listingAdvice(refused)),
    );
  const unlisted = problems.find(({ reason }) => reason === "ManifestNotAllowed");
  if (unlisted && wanted.length > 0) return failed(unlisted.message);
  // The status looks the same if the lists are off, so only the operator's flags can give a pass.
  if (operators.length === 0)
    return unknown(facts.gaps.operators ?? "no operator's Deployment was found for the namespace");
  return operators.some((it) => it.allows === "Unknown")
    ? unknown("the operator's flags do not show whether the lists are on")
    : passed("the lists are on, and allow the cluster's issuers and Service types");
}

/** Reads the status, because a port that was switched to TLS may accept plain text although the spec does not say so. */
export function tls(facts: CheckFacts): CheckAnswer {
  const { cluster } = facts;
  if (lifeOf(cluster).kind === "New") return unknown("the cluster has not started");
  const off = portNames.filter(
    (it) => (cluster.spec.tls?.[it]?.mode ?? portOf(cluster, it).source.mode) === "Disabled",
  );
  if (off.length > 0) {
    const on = { client: { mode: "Operator", allowPlaintext: true }, peer: { mode: "Operator" } };
    return failed(
      `TLS is off for ${off.map((it) => `${it}s`).join(" and ")}`,
      restarts,
      off.includes("client") &&
        "Clients keep their access, unless they take their endpoints from the member list",
      run(patch(facts, cluster, { tls: Object.fromEntries(off.map((it) => [it, on[it]])) })),
    );
  }
  const { stage, refusedPlaintext } = portOf(cluster, "client");
  if (cluster.spec.tls?.client?.allowPlaintext ?? (stage !== "TLS" && !refusedPlaintext)) {
    const addresses = cluster.status?.plainClients?.addresses.join(", ");
    const refuse = manualRemedy(editText(cluster, { tls: { client: { allowPlaintext: false } } }));
    return failed(
      "the members accept clients without TLS",
      addresses && `Such clients have connected from ${addresses}`,
      "The mend locks out every client without a certificate: see docs/tls-switch.md#switch-tls-on",
      advise`Once all clients use TLS, ${refuse}`,
    );
  }
  // Until the last member has restarted, some still run with the previous setting.
  const isSwitching = portNames
    .map((it) => portOf(cluster, it))
    .some(({ stage, previous }) => stage !== "TLS" || (previous?.stage ?? "TLS") !== "TLS");
  return isSwitching
    ? failed("the switch to TLS has not ended", toSee(facts, "plan"))
    : passed("clients and peers need TLS");
}

export function auth(facts: CheckFacts): CheckAnswer {
  const { cluster } = facts;
  const wanted = cluster.spec.auth?.enabled;
  const { enabled, message, clientsWithoutUser = [] } = cluster.status?.auth ?? {};
  if (enabled === true && wanted !== false) return passed("authentication is enabled");
  if (wanted === true && (isStandby(cluster) || isHibernated(cluster)))
    return passed("the spec enables authentication for the members' start");
  const summary = "every client that connects can read and write all keys";
  if (wanted === true)
    return failed(summary, message && prefixed("Cause: ", message), toSee(facts, "users"));
  const enable = manualRemedy(editText(cluster, { auth: { enabled: true } }));
  return failed(
    summary,
    clientsWithoutUser.length > 0 && `These clients have no user: ${clientsWithoutUser.join(", ")}`,
    "The mend locks out every client without a user: see docs/users.md",
    advise`Once each application has an EtcdUser, ${enable}`,
  );
}

/** A podSelector keeps nobody out of all namespaces, because any pod can have any label. */
const isEveryone = ({ ipBlock, namespaceSelector }: Peer): boolean =>
  ipBlock
    ? ipBlock.cidr.endsWith("/0") && !ipBlock.except
    : namespaceSelector !== undefined &&
      Object.values(namespaceSelector).every((it) => Object.keys(it).length === 0);

/** Whether the rule lets every address or every namespace reach the client port or the peer port. */
const admitsAll = ({ from = [], ports: given = [] }: IngressRule): boolean =>
  (from.length === 0 || from.some(isEveryone)) &&
  (given.length === 0 ||
    given.some(
      ({ port, endPort = port, protocol = "TCP" }) =>
        protocol === "TCP" &&
        portNames.some(
          (it) =>
            port === undefined ||
            port === it ||
            (Number(port) <= ports[it] && ports[it] <= Number(endPort)),
        ),
    ));

export function networkPolicy(facts: CheckFacts): CheckAnswer {
  const { name, namespace } = facts.cluster.metadata;
  const policies = restricting(facts.networkPolicies, [labelsOfMembers(facts.cluster)], "Ingress");
  const open = policies.find(({ spec }) => spec?.ingress?.some(admitsAll));
  if (open !== undefined)
    return failed(
      `NetworkPolicy ${open.metadata.name} lets every namespace reach the members`,
      toMend(
        "name the namespaces of your clients and of the operator, as docs/security.md#network-policies says",
      ),
    );
  if (policies.length > 0) return passed("a NetworkPolicy limits who reaches the members");
  const print = `helm template ${name} charts/etcd-cluster -n ${namespace} --set networkPolicy.enabled=true -s templates/network-policy.yaml`;
  return failed(
    "every pod can reach the members",
    "By default, the chart's policies lock out clients of other namespaces, Prometheus, and storage on other ports than 443",
    advise`Once you have chosen the values in docs/security.md#network-policies, ${manualRemedy(`go to Quoin's source, and apply the output of ${print}`)}`,
  );
}
