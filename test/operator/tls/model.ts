/**
 * Judges who can connect to whom in the model, from the flags and mounts of the running pods and
 * from real certificates. It does not look at status.tlsPorts.
 */
import { parse } from "yaml";
import {
  clientTlsMounts,
  clientUrl,
  sourceKey,
} from "../../../src/operator/cluster/objects/index.ts";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import type { TlsPortStatus, V1PodSpec } from "../../../src/operator/types/index.ts";
import { isIssuedBy } from "../../../src/pki/index.ts";
import type { World } from "../world.ts";

/** One end of a connection. Files that it lacks are empty. */
export interface End {
  readonly cert: string;
  readonly ca: string;
}

interface Port extends End {
  readonly schemes: readonly string[];
}

type Files = Pick<V1PodSpec, "volumes"> & Pick<V1PodSpec["containers"][0], "args" | "volumeMounts">;

const flagOf = ({ args = [] }: Files, name: string): string =>
  args.find((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3) ?? "";

function fileOf(world: World, files: Files, flag: string): string {
  const [, folder, key = ""] = /^(.*)\/(.*)$/.exec(flagOf(files, flag)) ?? [];
  const mount = files.volumeMounts?.find((m) => m.mountPath === folder);
  const secret = files.volumes?.find((v) => v.name === mount?.name)?.secret?.secretName;
  return textOf(world.secrets.get(secret ?? ""), key);
}

function portOf(world: World, pod: V1PodSpec | undefined, side: "client" | "peer"): Port {
  const files = { ...pod, ...pod?.containers[0] };
  const prefix = side === "peer" ? "peer-" : "";
  return {
    schemes: flagOf(files, `listen-${side}-urls`)
      .split(",")
      .map((url) => url.split(":")[0] ?? ""),
    cert: fileOf(world, files, `${prefix}cert-file`),
    ca: fileOf(world, files, `${prefix}trusted-ca-file`),
  };
}

const verdicts = new Map<string, boolean>();

function trusts({ ca }: End, { cert }: End): boolean {
  const verdict = verdicts.get(cert + ca) ?? (cert !== "" && isIssuedBy(cert, ca));
  verdicts.set(cert + ca, verdict);
  return verdict;
}

function connects(from: End, url: string, to: Port): boolean {
  const [scheme = ""] = url.split(":");
  return (
    to.schemes.includes(scheme) && (scheme === "http" || (trusts(from, to) && trusts(to, from)))
  );
}

const running = (world: World) => [...world.pods].filter(([name]) => world.runs(name));

/** What an application gets from `a-client` now. Without that Secret it uses plain text. */
export function application(world: World): End & { readonly url: string } {
  const field = (key: string) => textOf(world.secrets.get("a-client"), key);
  return { url: field("endpoints") || "http:", cert: field("tls.crt"), ca: field("ca.crt") };
}

/** The running members that a client cannot connect to. */
export const closedTo = (world: World, client: End, url: string): string[] =>
  running(world).flatMap(([name, pod]) =>
    connects(client, url, portOf(world, pod.template, "client")) ? [] : [name],
  );

/** Every connection that would fail now: between members, from a backup Job, from an application. */
export function brokenConnections(world: World): string[] {
  const broken: string[] = [];
  const members = running(world).map(([name, pod]) => ({
    name,
    url: world.peers.find((p) => world.nameOf(p) === name)?.peerUrl,
    port: portOf(world, pod.template, "peer"),
  }));
  for (const from of members) {
    for (const { name, url, port } of members) {
      if (from.name === name || url === undefined) continue;
      if (!connects(from.port, url, port)) broken.push(`${from.name} to ${url}`);
    }
  }
  const files = structuredClone(clientTlsMounts(world.cluster)) as Files;
  const job = { cert: fileOf(world, files, "cert"), ca: fileOf(world, files, "cacert") };
  const app = application(world);
  return [
    ...broken,
    ...closedTo(world, job, clientUrl(world.cluster, "any")).map((name) => `a Job to ${name}`),
    ...closedTo(world, app, app.url).map((name) => `an application to ${name}`),
  ];
}

/** What the running members accept and how they are addressed, the same for all once they agree. */
export function portsSummary(world: World): string[] {
  const lines = running(world).map(([name, { template }]) => {
    const accepts = (side: "client" | "peer") =>
      portOf(world, template, side).schemes.toSorted().join("+");
    const url = world.peers.find((p) => world.nameOf(p) === name)?.peerUrl.split(":")[0];
    const mounts = template?.volumes?.flatMap((v) => v.secret?.secretName ?? []).join(" ");
    return `clients ${accepts("client")}, peers ${accepts("peer")}, peer URL ${url}, mounts ${mounts || "nothing"}`;
  });
  return [...new Set(lines)];
}

/** A latched status.tlsPorts in one line. Undefined for any other value. */
export function portsText(value: object): string | undefined {
  const ports = Object.entries(value) as [string, TlsPortStatus | undefined][];
  if (!ports.some(([, port]) => port?.stage !== undefined)) return undefined;
  const name = (source: TlsPortStatus["source"]) => sourceKey(source).replace(/.*\//, "");
  const texts = ports.map(([side, port]) => {
    const { stage, source, previous, ...rest } = port as TlsPortStatus;
    const more = (["next", "former", "pending"] as const).flatMap((k) =>
      rest[k] ? `,${k}=${name(rest[k])}` : [],
    );
    return `${side}:${stage}(${name(source)}${more.join("")})${previous ? "..." : ""}`;
  });
  return texts.join("/");
}

/** The story commands that set what members report, and that show the ports. */
export function playTls(world: World, command: string, argument: string): string[] {
  if (command === "members-report") {
    const reported = parse(argument) as Partial<World["clientPort"]> | null;
    world.clientPort = reported ? { plainClients: [], authEnabled: false, ...reported } : undefined;
    return [];
  }
  const { plainClients, conditions } = world.cluster.status ?? {};
  const progress = conditions?.find((c) => c.type === "Progressing" && c.status === "True");
  return [
    ...portsSummary(world),
    `applications use ${application(world).url}`,
    ...(plainClients
      ? [`plain clients: ${plainClients.count} ${plainClients.addresses.join(" ")}`.trim()]
      : []),
    ...(progress ? [progress.message] : []),
    ...brokenConnections(world).map((it) => `BROKEN: ${it}`),
  ].map((line) => `  = ${line}`);
}
