/**
 * Builds the Services that spec.clientService and spec.memberServices describe. See
 * src/operator/cluster/plan/DESIGN.md#services-for-clients.
 *
 * A restore starts new members with another token, so the Services select by the token.
 */
import {
  type ClientServiceSpec,
  type ClusterGrant,
  type EtcdCluster,
  isControlledBy,
  lifeOf,
  type Service,
  serviceGrant,
} from "../../types/index.ts";
import { buildClientService, hasAllFields } from "./cluster.ts";
import { digestOf } from "./digest.ts";
import { clientServiceName, labelComponent, labelMember, labelToken } from "./names.ts";

/** On a Service: the digest of its settings. It shows that a setting was removed from the spec. */
const annotationSettings = "quoin.dev/service";
/** labelComponent of the member Services. */
export const componentMemberService = "member-service";
/** Selects no pod, because every member's name has a hyphen, and every token is longer. */
const noMember = "none";
const membersMax = 7;

/** external-dns used the prefix with `alpha` before its version 0.22. */
const hostAnnotation = /^external-dns\.(alpha\.)?kubernetes\.io\/(internal-)?hostname$/;
const dnsName = /^(\*\.)?([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\.)*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/;
const hostsPerServiceMax = 8;

/** One Service that the spec asks for. */
export interface DesiredService {
  readonly name: string;
  readonly isForMember: boolean;
  /** Undefined for the client Service of a spec without clientService. */
  readonly settings: ClientServiceSpec | undefined;
}

/** The client Service, then the Services of `count` members. */
export function desiredServices(
  cluster: EtcdCluster,
  count = cluster.spec.replicas,
): DesiredService[] {
  const { clientService, memberServices } = cluster.spec;
  const { name } = cluster.metadata;
  const client = { name: clientServiceName(name), isForMember: false, settings: clientService };
  if (memberServices === undefined) return [client];
  const { hostTemplate, nodePorts, annotations = {}, ...shared } = memberServices;
  const members = Array.from({ length: Math.min(count, membersMax) }, (_, index) => {
    const fill = (text: string): string => text.replaceAll("{index}", String(index));
    const nodePort = nodePorts?.[index];
    const settings = {
      ...shared,
      annotations: Object.fromEntries(
        Object.entries(annotations).map(([key, value]) => [key, fill(value)]),
      ),
      ...(hostTemplate === undefined ? {} : { host: fill(hostTemplate) }),
      ...(nodePort === undefined ? {} : { nodePort }),
    };
    return { name: `${name}-member-${index}`, isForMember: true, settings };
  });
  return [client, ...members];
}

/** The cluster's own member Services that the spec no longer asks for. */
export function surplusMemberServices(
  cluster: EtcdCluster,
  services: readonly Service[] = [],
): Service[] {
  const wanted = desiredServices(cluster).map(({ name }) => name);
  return services
    .filter(({ metadata }) => !wanted.includes(metadata.name) && !metadata.deletionTimestamp)
    .filter((service) => isControlledBy(service, cluster.metadata.uid ?? ""));
}

/** The grants for the types that the cluster's own Services have now. */
export function ownServiceGrants(
  { metadata }: EtcdCluster,
  client: Service | undefined,
  members: readonly Service[] = [],
): ClusterGrant[] {
  return [client ?? [], members]
    .flat()
    .filter((service) => isControlledBy(service, metadata.uid ?? ""))
    .flatMap(
      (service) =>
        serviceGrant(service === client ? "clientService" : "memberServices", service.spec?.type) ??
        [],
    );
}

/** The member that a member Service selects. */
export function selectedMember(service: Service | undefined): string | undefined {
  const member = service?.spec?.selector?.[labelMember];
  return member === noMember ? undefined : member;
}

/**
 * Whether the Service selects the members of status.clusterToken. After `kubectl delete
 * --cascade=orphan`, the Service that is left does so even before a new EtcdCluster has adopted it.
 */
export const selectsMembers = ({ status }: EtcdCluster, service: Service | undefined): boolean =>
  service !== undefined && service.spec?.selector?.[labelToken] === status?.clusterToken;

/**
 * The token that the Services select, or a value that selects no pod while clients must wait.
 * Clients must not reach a restored first member (the seed) before the operator has validated it.
 * In a pair of clusters (spec.pair), they must not reach members that have not yet claimed the
 * right to serve. The operator writes status.clusterID only after both.
 */
function servedToken(cluster: EtcdCluster, live: Service | undefined): string {
  const { pair, bootstrap } = cluster.spec;
  const life = lifeOf(cluster);
  switch (life.kind) {
    case "New":
      return pair ? noMember : "";
    case "Seeding":
      return (pair ?? bootstrap?.restore) ? noMember : life.token;
    case "Adopting":
      return pair && !selectsMembers(cluster, live) ? noMember : life.token;
    case "Formed":
      return life.token;
  }
}

/** `member` is ignored for the client Service. */
export function buildService(
  cluster: EtcdCluster,
  { name, isForMember, settings }: DesiredService,
  live: Service | undefined,
  member: string | undefined,
): Service {
  const base = buildClientService(cluster, servedToken(cluster, live), live);
  if (settings === undefined) return base;
  const { host: _, labels, annotations, nodePort, ...fields } = settings;
  const { ipFamilies = [], loadBalancerSourceRanges = [], ...scalars } = fields;
  const own = isForMember ? { [labelComponent]: componentMemberService } : {};
  return {
    ...base,
    metadata: {
      ...base.metadata,
      name,
      labels: { ...labels, ...base.metadata.labels, ...own },
      annotations: { ...annotations, [annotationSettings]: digestOf(settings) },
    },
    spec: {
      ...base.spec,
      ...scalars,
      ...(ipFamilies.length === 0 ? {} : { ipFamilies: familiesOf(settings, live) }),
      ...(loadBalancerSourceRanges.length === 0
        ? {}
        : { loadBalancerSourceRanges: [...loadBalancerSourceRanges] }),
      ports: (base.spec?.ports ?? []).map((port) => (nodePort ? { ...port, nodePort } : port)),
      ...(isForMember
        ? {
            // No member is ready without a quorum, and that is when people need to ask each one.
            publishNotReadyAddresses: true,
            selector: { ...base.spec?.selector, [labelMember]: member ?? noMember },
          }
        : {}),
    },
  };
}

/**
 * Kubernetes adds a second family to a dual-stack Service, and releases it only for SingleStack.
 */
function familiesOf(settings: ClientServiceSpec, live: Service | undefined): string[] {
  const { ipFamilies = [], ipFamilyPolicy } = settings;
  const present = live?.spec?.ipFamilies ?? [];
  const fits = ipFamilies.every((family, index) => present[index] === family);
  return fits && ipFamilyPolicy !== "SingleStack" ? present : [...ipFamilies];
}

export const settingsDigest = (service: Service | undefined): string | undefined =>
  service?.metadata.annotations?.[annotationSettings];

/** Whether `live` is as `wanted` says. The selector is not compared. */
export function hasSettings(live: Service, wanted: Service): boolean {
  const { selector: _, ...spec } = wanted.spec ?? {};
  return settingsDigest(live) === settingsDigest(wanted) && hasAllFields(live, { ...wanted, spec });
}

/** The DNS names that the settings give a Service. Text that is no DNS name is left out. */
export function namedHosts(settings: ClientServiceSpec | undefined): string[] {
  const published = Object.entries(settings?.annotations ?? {})
    .filter(([key]) => hostAnnotation.test(key))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([, value]) => value.split(","));
  const hosts = [settings?.host ?? "", ...published]
    .map((host) => host.trim().toLowerCase().replace(/\.$/, ""))
    .filter((host) => host.length <= 253 && dnsName.test(host));
  return [...new Set(hosts)].slice(0, hostsPerServiceMax);
}

/**
 * What the members' certificate needs for these Services. It has the names of the largest cluster,
 * so that a new member's name is valid as soon as its Service exists.
 */
export function serviceHosts(cluster: EtcdCluster, clusterDomain: string): string[] {
  const { loadBalancers = [], nodes = [] } = cluster.status?.externalAddresses ?? {};
  const named = desiredServices(cluster, membersMax).flatMap(({ name, isForMember, settings }) => {
    const inside = `${name}.${cluster.metadata.namespace}.svc`;
    return [
      ...(isForMember ? [inside, `${inside}.${clusterDomain}`] : []),
      ...namedHosts(settings),
    ];
  });
  return [...named, ...loadBalancers, ...nodes];
}
