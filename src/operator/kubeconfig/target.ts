/** Chooses a context's cluster and user, and applies the flags. `kubectl config view` applies none. */
import { isAbsolute, resolve, sep } from "node:path";
import { proxyFromEnvironment } from "../../client/index.ts";
import {
  type ClusterEntry,
  type KubeconfigContent,
  KubeconfigError,
  type KubeFlags,
  type UserEntry,
} from "./format.ts";
import type { Kubectl } from "./kubectl.ts";

/** Whom to reach, and as who. Its paths do not depend on a kubeconfig's folder. */
export interface KubeTarget {
  /** Empty if the flags alone name the server. */
  readonly contextName: string;
  readonly userName: string;
  readonly namespace: string | undefined;
  readonly server: URL;
  readonly cluster: ClusterEntry;
  readonly user: UserEntry;
}

type Folders = Pick<Kubectl, "folderOf">;

/** Undefined if neither the context nor a flag names a server. Throws KubeconfigError. */
export function targetOf(
  content: KubeconfigContent,
  flags: KubeFlags,
  folders: Folders,
): KubeTarget | undefined {
  const contextName = flags.context || content["current-context"] || "";
  const context = entry(content.contexts, "context", contextName, contextName !== "")?.context;
  const clusterName = flags.cluster || context?.cluster || "";
  const userName = flags.user || context?.user || "";
  const cluster = clusterWith(
    flags,
    entry(content.clusters, "cluster", clusterName, Boolean(flags.cluster))?.cluster ?? {},
    pathsFrom(() => folders.folderOf("clusters", clusterName)),
  );
  if (!cluster.server) return undefined;
  const user = userWith(
    flags,
    entry(content.users, "user", userName, Boolean(flags.user))?.user ?? {},
    pathsFrom(() => folders.folderOf("users", userName)),
  );
  const server = urlOf(cluster.server, "server");
  const { as, "as-uid": uid, "as-groups": groups, "as-user-extra": extra } = user;
  if (!as && (uid || groups?.length || extra)) {
    throw new KubeconfigError("add --as: a group or a UID is impersonated only with a user");
  }
  return {
    contextName,
    userName,
    namespace: context?.namespace || undefined,
    server,
    cluster,
    // kubectl sends no credential without TLS.
    user:
      server.protocol === "https:"
        ? user
        : { as, "as-uid": uid, "as-groups": groups, "as-user-extra": extra },
  };
}

function entry<T extends { readonly name: string }>(
  list: readonly T[] | null | undefined,
  kind: string,
  name: string,
  isRequired: boolean,
): T | undefined {
  const found = list?.find((it) => it.name === name);
  if (found !== undefined || !isRequired) return found;
  throw new KubeconfigError(`the kubeconfig has no ${kind} ${name}`);
}

type Absolute = (path: string | undefined) => string | undefined;

/** `findFolder` may run kubectl, so it is called only for the first relative path. */
function pathsFrom(findFolder: () => string): Absolute {
  let folder: string | undefined;
  return (path) => {
    if (!path || isAbsolute(path)) return path;
    folder ??= findFolder();
    return resolve(folder, path);
  };
}

function clusterWith(flags: KubeFlags, stored: ClusterEntry, absolute: Absolute): ClusterEntry {
  const { server, "certificate-authority": ca, "insecure-skip-tls-verify": isInsecure } = flags;
  return {
    ...stored,
    server: server || stored.server,
    "proxy-url": flags["proxy-url"] || stored["proxy-url"],
    "tls-server-name": flags["tls-server-name"] || (server ? undefined : stored["tls-server-name"]),
    ...(ca || isInsecure
      ? {
          "certificate-authority": ca,
          "certificate-authority-data": undefined,
          "insecure-skip-tls-verify": isInsecure,
        }
      : { "certificate-authority": absolute(stored["certificate-authority"]) }),
  };
}

function userWith(flags: KubeFlags, stored: UserEntry, absolute: Absolute): UserEntry {
  const { token, "client-certificate": cert, "client-key": key } = flags;
  const { exec } = stored;
  // A command without a folder is looked up in PATH.
  const isPath = exec && (exec.command.includes("/") || exec.command.includes(sep));
  return {
    ...stored,
    ...(isPath && { exec: { ...exec, command: absolute(exec.command) ?? "" } }),
    ...(token ? { token, tokenFile: undefined } : { tokenFile: absolute(stored.tokenFile) }),
    "client-certificate": cert || absolute(stored["client-certificate"]),
    "client-key": key || absolute(stored["client-key"]),
    ...(cert && { "client-certificate-data": undefined }),
    ...(key && { "client-key-data": undefined }),
    as: flags.as || stored.as,
    "as-uid": flags["as-uid"] || stored["as-uid"],
    "as-groups": flags["as-group"] ?? stored["as-groups"],
  };
}

/** The proxy of the cluster's `proxy-url`, or else of Go's variables. Throws KubeconfigError. */
export function proxyOf(
  { server, cluster }: KubeTarget,
  env: NodeJS.ProcessEnv,
): string | undefined {
  const address = cluster["proxy-url"] || proxyVariable(server, env);
  // Go lets every SOCKS proxy resolve the server's name. The library does that only for socks5h.
  return address && urlOf(address, "proxy").href.replace(/^socks5:/, "socks5h:");
}

function proxyVariable(server: URL, env: NodeJS.ProcessEnv): string | undefined {
  const [name, port] = server.protocol === "https:" ? ["HTTPS_PROXY", 443] : ["HTTP_PROXY", 80];
  const address = env[name] || env[name.toLowerCase()];
  // It is asked only whether the server is exempt, so any address does.
  const findProxy = proxyFromEnvironment({ ...env, HTTPS_PROXY: "proxy" });
  const isProxied = findProxy?.(
    server.hostname.replace(/^\[|\]$/g, ""),
    Number(server.port) || port,
  );
  return isProxied ? address || undefined : undefined;
}

function urlOf(address: string, what: "server" | "proxy"): URL {
  const url = URL.parse(address.includes("://") ? address : `http://${address}`);
  const schemes = what === "proxy" ? /^(https?|socks5h?):$/ : /^https?:$/;
  if (url !== null && schemes.test(url.protocol)) return url;
  // The address may hold a password.
  throw new KubeconfigError(`cannot use the kubeconfig: the address of the ${what} is not valid`);
}
