/**
 * Adds the user's settings to a pod that the operator has built. See
 * src/operator/cluster/objects/DESIGN.md#the-users-pod-settings.
 */

import type {
  EtcdCluster,
  EtcdClusterSpec,
  PodExtras,
  PodOptions,
  V1Container,
  V1PodSpec,
} from "../../types/index.ts";
import { containerName } from "./names.ts";
import { memberTlsMounts } from "./tls.ts";

/** One set of the user's settings, such as spec.pod or spec.job. */
type Layer = PodExtras & Pick<PodOptions, "containers">;

/** How long a member may take to stop, unless the spec says otherwise. */
export const graceSecondsDefault = 30;

export const graceSeconds = ({ spec }: EtcdCluster): number =>
  spec.pod?.terminationGracePeriodSeconds ?? graceSecondsDefault;

/**
 * The values in spec.pod whose fields the CRD does not list ("open" objects), apart from placement.
 * The API server has checked neither their spelling nor their size.
 */
export const openPodFields = ({ pod = {} }: EtcdClusterSpec): unknown[] =>
  [
    pod.securityContext,
    pod.containerSecurityContext,
    pod.containers,
    pod.initContainers,
    pod.volumes,
    pod.volumeMounts,
    ...(pod.env ?? []).map((variable) => variable.valueFrom),
  ].filter((value) => value !== undefined);

/** The pod of a member. */
export const withMemberExtras = (pod: V1PodSpec, { spec }: EtcdCluster): V1PodSpec =>
  withLayers(pod, [spec.pod]);

/**
 * The pod of a Job that mounts a member's volume. It keeps the member's security contexts, because
 * the member must be able to open its files, and the member's scheduler, because its node decides
 * where the volume is. It gets no `containers`, because they would keep it from ending.
 */
export function withVolumeJobExtras(
  pod: V1PodSpec,
  cluster: EtcdCluster,
  own?: PodExtras,
): V1PodSpec {
  const { containers: _, terminationGracePeriodSeconds: __, ...member } = cluster.spec.pod ?? {};
  const jobs = [cluster.spec.job, own].map((job = {}) => {
    const { securityContext: _a, containerSecurityContext: _b, schedulerName: _c, ...rest } = job;
    return rest;
  });
  // The member's init containers may mount its certificates.
  const mounts = (member.initContainers ?? []).flatMap((container) => container.volumeMounts ?? []);
  const volumes = memberTlsMounts(cluster).volumes.filter((volume) =>
    mounts.some((mount) => mount.name === volume.name),
  );
  return withoutEtcdctlLogin(withLayers(pod, [{ volumes }, member, ...jobs]));
}

/**
 * The pod of a Job that saves or deletes a backup. It has the members' security contexts by
 * default, so that a restore can read what it has written to a volume.
 */
export function withBackupJobExtras(
  pod: V1PodSpec,
  cluster: EtcdCluster | undefined,
  own: PodExtras,
): V1PodSpec {
  const { securityContext, containerSecurityContext } = cluster?.spec.pod ?? {};
  const security = defined({ securityContext, containerSecurityContext });
  return withoutEtcdctlLogin(withLayers(pod, [security, cluster?.spec.job, own]));
}

/** `quoin backup` takes these in place of a flag or a user that it is not given. */
const etcdctlLogin = ["ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDCTL_USER"];

/**
 * Empties etcdctl's variables in a Job that dials members, because the operator chooses how it
 * connects. A user may have set them for `kubectl exec`, and any Secret in `envFrom` may have them.
 * The endpoints are always a flag, which wins over its variable.
 */
function withoutEtcdctlLogin(pod: V1PodSpec): V1PodSpec {
  const containers = pod.containers.map((container) => {
    const { args = [], env = [], envFrom = [] } = container;
    const dials = args.some((arg) => arg.startsWith("--endpoints="));
    const mayBeSet = envFrom.length > 0 || env.some(({ name }) => etcdctlLogin.includes(name));
    if (!dials || !mayBeSet) return container;
    const others = env.filter(({ name }) => !etcdctlLogin.includes(name));
    return { ...container, env: [...others, ...etcdctlLogin.map((name) => ({ name }))] };
  });
  return { ...pod, containers };
}

/** Later layers win. Without settings the result equals `pod`, also in the order of its keys. */
const withLayers = (pod: V1PodSpec, layers: readonly (Layer | undefined)[]): V1PodSpec =>
  layers.reduce<V1PodSpec>((built, layer) => (layer ? withLayer(built, layer) : built), pod);

function withLayer(pod: V1PodSpec, layer: Layer): V1PodSpec {
  const containers = pod.containers.map((container) =>
    container.name === containerName ? ownContainerWith(container, layer) : container,
  );
  return {
    ...pod,
    ...defined({
      securityContext: podSecurityWith(pod.securityContext, layer),
      // Kubernetes reads an empty name as the default, but refuses an empty runtime class.
      serviceAccountName: layer.serviceAccountName || undefined,
      schedulerName: layer.schedulerName || undefined,
      runtimeClassName: layer.runtimeClassName || undefined,
      priorityClassName: layer.priorityClassName || undefined,
      automountServiceAccountToken: layer.automountServiceAccountToken,
      terminationGracePeriodSeconds: layer.terminationGracePeriodSeconds,
      initContainers: merged(pod.initContainers, layer.initContainers?.map(restricted), "name"),
      volumes: merged(pod.volumes, layer.volumes, "name"),
    }),
    containers: [...containers, ...(layer.containers ?? []).map(restricted)],
  };
}

function ownContainerWith(container: V1Container, layer: Layer): V1Container {
  const base = container.securityContext;
  const given = layer.containerSecurityContext;
  const capabilities = { ...base?.capabilities, ...given?.capabilities };
  return {
    ...container,
    ...defined({
      securityContext: given && { ...base, ...given, capabilities },
      env: merged(container.env, layer.env, "name"),
      // Later sources win, and the storage credentials must not be replaced.
      envFrom: layer.envFrom && [...layer.envFrom, ...(container.envFrom ?? [])],
      volumeMounts: merged(container.volumeMounts, layer.volumeMounts, "mountPath"),
    }),
  };
}

/**
 * Files on a volume are private to the user that wrote them, until the kubelet gives them to the
 * fsGroup. So a chosen user makes the kubelet do that at every start. The fsGroup follows the user,
 * so that a return to the default user changes the group, which has the same effect.
 */
function podSecurityWith(
  base: V1PodSpec["securityContext"],
  { securityContext: given, containerSecurityContext }: Layer,
): V1PodSpec["securityContext"] {
  const user = containerSecurityContext?.runAsUser ?? given?.runAsUser;
  if (user === undefined) return { ...base, ...given };
  // Without a default group, admission assigns the groups.
  const groups = base?.fsGroup === undefined ? {} : { runAsGroup: user, fsGroup: user };
  return { ...base, ...groups, fsGroupChangePolicy: "Always", ...given };
}

/**
 * Pod Security's level `restricted` refuses the whole pod if one container lacks these settings.
 */
const restricted = (container: V1Container): V1Container => ({
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  ...container,
});

/**
 * `base` and then `added`, whose items replace those with the same key. Undefined if nothing is
 * added.
 */
function merged<T>(
  base: readonly T[] = [],
  added: readonly T[] = [],
  key: keyof T,
): T[] | undefined {
  if (added.length === 0) return undefined;
  return [...base.filter((item) => !added.some((it) => it[key] === item[key])), ...added];
}

type Defined<T> = { [K in keyof T]?: Exclude<T[K], undefined> };

const defined = <T extends object>(fields: T): Defined<T> =>
  Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  ) as Defined<T>;
