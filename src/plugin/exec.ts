/** `kubectl quoin exec`: runs etcdctl on the user's machine, connected to a cluster's members. */

import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { UsageError } from "../cli/index.ts";
import { Client } from "../client/index.ts";
import { secretText } from "../lib/secrets/pem.ts";
import {
  hasTls,
  isReady,
  labelToken,
  memberHost,
  operatorSecretName,
  ownContainer,
  ports,
  secondTrustedSource,
  trustSecretName,
} from "../operator/cluster/objects/index.ts";
import { type EtcdCluster, type Pod, resources, type Secret } from "../operator/types/index.ts";
import { pemDialOptions } from "../trust/index.ts";
import { isMemberPod, memberOf, podOfMember, readCluster, readOwned } from "./cluster-objects.ts";
import type { CommandLine } from "./commands/line.ts";
import { pluginFor } from "./commands/printed.ts";
import { type CommandContext, Refusal } from "./context.ts";
import { openTunnel } from "./tunnel.ts";

/** The flags of etcdctl that say where and how to connect. */
const connectionFlags = ["endpoints", "cacert", "cert", "key", "discovery-srv"];

/** These are long, because a request passes through the API server and the kubelet. */
const timeouts = { dialTimeoutMs: 15_000, requestTimeoutMs: 30_000 };

/** Each distinct error of the tunnels is printed once, and only this many are remembered. */
const reportedErrorsMax = 20;

/** The client certificate, and the login as ETCDCTL_ variables. */
interface Identity {
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly env: Readonly<Record<string, string>>;
}

interface OpenTunnels {
  /** The URLs of Unix sockets. Each socket's file has its member's name. */
  readonly endpoints: string[];
  readonly env: Identity["env"];
}

/** Resolves to etcdctl's exit code. */
export async function exec(line: CommandLine, context: CommandContext): Promise<number> {
  const { args, ...choice } = parseArguments(line);
  await using tunnels = new AsyncDisposableStack();
  const { endpoints, env } = await openTunnels(line, choice, tunnels, context);
  if (context.etcdctl === undefined) throw new Refusal("exec needs a kubeconfig");
  return await context.etcdctl(args, { ...env, ETCDCTL_ENDPOINTS: endpoints.join(",") });
}

/**
 * Opens local sockets that lead to the members by port-forwards, until `tunnels` is disposed.
 * `isForAll` asks for all members, and not for one. `hasUser` says that etcdctl got --user, so no
 * login is read.
 */
export async function openTunnels(
  line: CommandLine,
  { isForAll, hasUser }: { readonly isForAll: boolean; readonly hasUser: boolean },
  tunnels: AsyncDisposableStack,
  context: CommandContext,
): Promise<OpenTunnels> {
  const { dial, namespace, stderr } = context;
  const cluster = await readCluster(line.cluster, context);
  const pods = await choosePods(cluster, line.flags.member, isForAll, context);
  const identity = await readIdentity(cluster, line.flags.secret, hasUser, context);
  if (dial === undefined) throw new Refusal(`${line.command} needs a kubeconfig`);
  // Only its owner can enter this folder.
  const folder = tunnels.use(await mkdtempDisposable(join(tmpdir(), "quoin-")).catch(noSocket));
  const reported = new Set<string>();
  const endpoints: string[] = [];
  for (const pod of pods) {
    const member = memberOf(pod);
    const path = join(folder.path, member);
    const tls = identity.tls && pemDialOptions(identity.tls, memberHost(cluster, member));
    const report = (message: string): void => {
      const text = `kubectl quoin: ${member}: ${message.trim()}\n`;
      if (reported.has(text) || reported.size >= reportedErrorsMax) return;
      reported.add(text);
      stderr(text);
    };
    const open = () => dial(namespace, pod.metadata.name, ports.client);
    tunnels.use(await openTunnel(path, open, tls, report).catch(noSocket));
    endpoints.push(`unix://${path}`);
  }
  return { endpoints, env: identity.env };
}

export function clientThrough(tunnels: OpenTunnels): Client {
  const { ETCDCTL_USER: name, ETCDCTL_PASSWORD: password } = tunnels.env;
  const login = name && password ? { user: { name, password } } : {};
  return new Client({ endpoints: tunnels.endpoints, ...timeouts, ...login });
}

function noSocket(error: Error): never {
  throw new Refusal(`set TMPDIR to a writable folder with a short path: ${error.message}`);
}

function parseArguments({ rest, flags, cluster }: CommandLine) {
  const given = rest[0] === "etcdctl" ? rest.slice(1) : rest;
  if (given.length === 0) {
    throw new UsageError(`add etcdctl's arguments: kubectl quoin exec ${cluster} -- member list`);
  }
  const end = given.includes("--") ? given.indexOf("--") : given.length;
  const has = (flag: string): boolean =>
    given.slice(0, end).some((arg) => arg === `--${flag}` || arg.startsWith(`--${flag}=`));
  const connectionFlag = connectionFlags.find(has);
  if (connectionFlag !== undefined) {
    throw new UsageError(
      `remove --${connectionFlag}: exec makes the connection; use --member or --secret`,
    );
  }
  // With --cluster, etcdctl would dial names that resolve only inside Kubernetes.
  const args = given.filter((arg, i) => i >= end || !["--cluster", "--cluster=true"].includes(arg));
  const isForAll = args.length < given.length;
  if (isForAll && flags.member !== undefined) {
    throw new UsageError("give --member or --cluster, not both");
  }
  return { args, isForAll, hasUser: has("user") };
}

/** Without --member or --cluster, it prefers a ready pod, and among those the leader, because some commands work only there. */
async function choosePods(
  { metadata, status }: EtcdCluster,
  member: string | undefined,
  isForAll: boolean,
  context: CommandContext,
): Promise<readonly Pod[]> {
  const pods = (await readOwned<Pod>(resources.pods, metadata.name, context)).filter(
    (pod) => isMemberPod(pod) && pod.metadata.labels?.[labelToken] === status?.clusterToken,
  );
  if (member !== undefined) return [podOfMember(pods, member)];
  const rank = (pod: Pod): number => {
    const isServing = isReady(pod) && pod.metadata.deletionTimestamp === undefined;
    const isLeader = memberOf(pod) === status?.leader;
    return 2 * Number(isServing) + Number(isLeader);
  };
  const [best] = pods
    .filter((pod) => ownContainer(pod)?.state?.running !== undefined)
    .sort((a, b) => rank(b) - rank(a));
  if (best === undefined) {
    throw new Refusal(
      `no member of ${metadata.name} runs: see ${pluginFor(context)} status ${metadata.name}`,
    );
  }
  if (!isForAll) return [best];
  for (const { name } of status?.members ?? []) {
    if (pods.some((pod) => memberOf(pod) === name)) continue;
    context.stderr(`kubectl quoin: ${name} has no pod and is left out\n`);
  }
  return pods;
}

/**
 * The identity in Secret `chosen`, or else the operator's. It is read with the user's permissions.
 * With `hasUser`, the user has passed --user to etcdctl, so no password is read.
 */
export async function readIdentity(
  cluster: EtcdCluster,
  chosen: string | undefined,
  hasUser: boolean,
  { api, namespace }: Pick<CommandContext, "api" | "namespace">,
): Promise<Identity> {
  const read = async (name: string): Promise<(key: string) => string> => {
    const { data } = await api.get<Secret>(resources.secrets, namespace, name);
    return (key) => secretText(data, key);
  };
  const login = hasUser ? undefined : (chosen ?? cluster.spec.auth?.secretRef?.name);
  const field = login === undefined ? () => "" : await read(login);
  const [user = "", password = ""] = ["username", "password"].map((key) =>
    field(key).replace(/\r?\n$/, ""),
  );
  const env = user && password ? { ETCDCTL_USER: user, ETCDCTL_PASSWORD: password } : {};
  if (!hasTls(cluster, "client")) {
    if (login === undefined || "ETCDCTL_USER" in env) return { env };
    throw new Refusal(`Secret ${login} needs the keys username and password`);
  }
  const name = chosen ?? operatorSecretName(cluster);
  const file = await read(name);
  const missing = ["ca.crt", "tls.crt", "tls.key"].filter((key) => file(key) === "");
  if (missing.length > 0) {
    throw new Refusal(`Secret ${name} lacks ${missing.join(", ")}: name another with --secret`);
  }
  // While the issuer changes, a member may present a certificate of either one.
  const trustsBoth = chosen === undefined && secondTrustedSource(cluster, "client") !== undefined;
  const trust = trustsBoth ? await read(trustSecretName(cluster, "operator")) : file;
  return { env, tls: { ca: trust("ca.crt"), cert: file("tls.crt"), key: file("tls.key") } };
}
