/**
 * Finds the endpoints of the old members, which are the etcd to import, and the names by which
 * applications reach them. Notes for the user go into the draft's `dropped` and `warnings`.
 */
import type { V1ServicePort } from "@kubernetes/client-node";
import { clusterDomainDefault, ports } from "../../operator/cluster/objects/index.ts";
import { type Pod, resources, type Service, selects } from "../../operator/types/index.ts";
import { type ImportDraft, listIfAllowed } from "./draft.ts";
import { configMaps, configMapsOf } from "./mounts.ts";

/** The scheme and port on which the old members serve other pods. Loopback URLs do not count. */
export function oldPort(
  { settings }: ImportDraft,
  side: "client" | "peer",
): { scheme: string; port: number } {
  const advertiseFlag = side === "peer" ? "initial-advertise-peer-urls" : "advertise-client-urls";
  const urls = [`listen-${side}-urls`, advertiseFlag].flatMap(
    (flag) => settings.get(flag)?.value?.split(",") ?? [],
  );
  const firstExternal = urls
    .map((url) => /^(https?):\/\/(?!127\.|localhost|\[::1\]).*:(\d+)\/?$/.exec(url))
    .find((match) => match !== null);
  const [, scheme = "http", port = ports[side]] = firstExternal ?? [];
  return { scheme, port: Number(port) };
}

export function oldEndpoints(draft: ImportDraft): string[] {
  const { set, settings, replicas, context } = draft;
  const { scheme, port } = oldPort(draft, "client");
  const serviceSuffix = `.${set.spec?.serviceName}.${context.namespace}`;
  // The host names end as the advertised ones do, because the certificates have that form. They always
  // include the namespace, because a shorter name resolves only inside it.
  const advertised = settings.get("advertise-client-urls")?.value?.split(serviceSuffix)[1];
  const ending = /^(\.[-a-z0-9.]+)?(?=:)/.exec(advertised ?? "")?.[0] ?? ".svc";
  return Array.from(
    { length: replicas },
    (_, i) => `${scheme}://${set.metadata.name}-${i}${serviceSuffix}${ending}:${port}`,
  );
}

export function oldDomain({ settings }: ImportDraft): string {
  const urls = ["initial-advertise-peer-urls", "advertise-client-urls"].map(
    (it) => settings.get(it)?.value,
  );
  return /\.svc\.([-a-z0-9.]+?)\.?:/.exec(urls.join(","))?.[1] ?? clusterDomainDefault;
}

/**
 * The names for spec.serviceAliases: the old pods' Services that the import points at the new
 * members, so that applications keep their address. A headless Service cannot be one, because the
 * old members need it until the last has left.
 */
export async function findAliases(draft: ImportDraft): Promise<string[]> {
  const { set, podLabels, container, context, dropped, warnings } = draft;
  const { items } = await context.api.list<Service>(resources.services, {
    namespace: context.namespace,
  });
  const isForClients = ({ port, targetPort = port }: V1ServicePort): boolean =>
    (container.ports?.find(({ name }) => name === targetPort)?.containerPort ?? targetPort) ===
    oldPort(draft, "client").port;
  const aliases: string[] = [];
  for (const { metadata, spec } of items) {
    const { name } = metadata;
    const { "statefulset.kubernetes.io/pod-name": pod, ...matchLabels } = spec?.selector ?? {};
    const isOld = pod
      ? pod.replace(/-\d+$/, "") === set.metadata.name
      : spec?.selector && selects({ matchLabels }, podLabels);
    if (!isOld) continue;
    const { port, targetPort = port } = spec?.ports?.find(isForClients) ?? {};
    if (spec?.clusterIP === "None" || name === set.spec?.serviceName)
      dropped.push(`the headless Service ${name}, and the pods' names in it`);
    else if (pod !== undefined || port === undefined) dropped.push(`Service ${name}`);
    else {
      aliases.push(name);
      if (targetPort === "client" || targetPort === ports.client) continue;
      warnings.push(
        `Change the targetPort of Service ${name} from ${targetPort} to 2379 or client. The new members have no other.`,
      );
    }
  }
  if (aliases.length === 0) {
    warnings.push(
      "NO SERVICE KEEPS ITS ADDRESS. First create a Service with a cluster IP for the old pods, and move the applications to it.",
    );
  }
  return aliases;
}

/** Looks in this namespace for applications that dial the pods by name, as Milvus does. */
export async function warnOfPodNames(draft: ImportDraft): Promise<void> {
  const { set, pod, warnings } = draft;
  const host = new RegExp(
    `(?<![\\w-])(${set.metadata.name}-\\d+\\.${set.spec?.serviceName}(?![\\w-])|${set.spec?.serviceName}(\\.[-\\w.]+)?:${oldPort(draft, "client").port})`,
  );
  const pods = (await listIfAllowed<Pod>(draft, resources.pods)).filter(
    ({ metadata, status }) =>
      status?.phase === "Running" && !selects(set.spec?.selector ?? {}, metadata.labels ?? {}),
  );
  const maps = (await listIfAllowed(draft, configMaps)).filter(
    ({ metadata }) => !configMapsOf(pod).includes(metadata.name),
  );
  // JSON writes a newline as \n. A name at the start of a line would then seem to begin with n, and not match.
  const textOf = (content: object): string => JSON.stringify(content).replace(/\\[nt]/g, " ");
  const users = [...maps, ...pods]
    .filter(({ metadata: _, ...content }) => host.test(textOf(content)))
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  if (users.length > 0)
    warnings.push(`THESE USE NAMES THAT END WITH THE OLD PODS: ${users.join(", ")}.`);
}
