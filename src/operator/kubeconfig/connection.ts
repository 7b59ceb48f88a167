/** Turns the kubeconfig, or else a pod's own account, into what a KubeApi needs. */
import { existsSync, readFileSync } from "node:fs";
import type { RequestOptions } from "node:https";
import { type Cluster, KubeConfig, type User } from "@kubernetes/client-node";
import { messageOf } from "../../lib/caught.ts";
import { type KubeAccess, KubeError } from "../runtime/index.ts";
import {
  type KubeconfigContent,
  KubeconfigError,
  type KubeFlags,
  type UserEntry,
} from "./format.ts";
import { Kubectl, type KubectlOptions } from "./kubectl.ts";
import {
  type Credential,
  Login,
  type LoginOptions,
  providerCredential,
  runLoginProgram,
} from "./login.ts";
import { type KubeTarget, proxyOf, targetOf } from "./target.ts";

export interface KubeConnection {
  readonly access: KubeAccess;
  /** The namespace that kubectl uses without --namespace. */
  readonly namespace: string;
  /** Names the context and the server for the user. */
  readonly title: string;
}

interface KubeconfigOptions extends KubectlOptions, LoginOptions {
  /** Precedes the path of a pod's account. */
  readonly podRoot?: string;
}

const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

/** It is read once, so that a `kubectl config use-context` does not affect a running command. */
export class Kubeconfig {
  readonly #options: KubeconfigOptions;
  readonly #kubectl: Kubectl;
  #content: KubeconfigContent | undefined;

  constructor(options: KubeconfigOptions) {
    this.#options = options;
    this.#kubectl = new Kubectl(options);
  }

  /** Contacts no server, and runs no login program yet. Throws KubeconfigError. */
  connect(flags: KubeFlags = {}): KubeConnection {
    const { file } = this.#options;
    // `kubectl config view` takes a missing file for an empty one, unlike its other commands.
    if (file && !existsSync(file))
      throw new KubeconfigError(`correct --kubeconfig: there is no file ${file}`);
    const pod = this.#podAccount();
    // A pod without a kubeconfig needs no kubectl.
    this.#content ??= pod && this.#kubectl.files.length === 0 ? {} : this.#kubectl.view();
    const target = targetOf(this.#content, flags, this.#kubectl);
    if (target === undefined) {
      if (pod !== undefined && !overridesAccount(flags)) return pod;
      throw new KubeconfigError(
        "choose a context with kubectl config use-context: the kubeconfig names no server",
      );
    }
    const { contextName, server } = target;
    const { env, signal } = this.#options;
    const login = this.#loginOf(target, flags);
    signal.addEventListener("abort", () => login?.interrupt(), { once: true });
    const address = server.origin + server.pathname.replace(/\/$/, "");
    return {
      access: accessOf(target, address, proxyOf(target, env), login),
      namespace: target.namespace ?? pod?.namespace ?? "default",
      title: contextName === "" ? `server ${address}` : `context ${contextName} (${address})`,
    };
  }

  #podAccount(): KubeConnection | undefined {
    const { env, podRoot = "" } = this.#options;
    const hasToken = existsSync(`${podRoot}${accountFolder}/token`);
    if (!env["KUBERNETES_SERVICE_HOST"] || !hasToken) return undefined;
    const config = new KubeConfig();
    config.loadFromCluster(podRoot);
    const own = config.getContextObject(config.getCurrentContext())?.namespace?.trim();
    const namespace = env["POD_NAMESPACE"] || own || "default";
    return { access: config, namespace, title: "the pod's own account" };
  }

  #loginOf(target: KubeTarget, flags: KubeFlags): Login | undefined {
    const { user } = target;
    const { exec } = user;
    // As in kubectl, a stored credential makes the login program unnecessary.
    const hasCertificate = user["client-certificate"] || user["client-certificate-data"];
    if (user.token || user.tokenFile || user.username) return undefined;
    if (user["auth-provider"]) {
      return new Login(async () => providerCredential(this.#kubectl, target, flags));
    }
    if (!exec || hasCertificate) return undefined;
    return new Login((signal) => runLoginProgram(exec, target, { ...this.#options, signal }));
  }
}

/** These flags would have no effect on a pod's own account. */
const overridesAccount = (flags: KubeFlags): boolean =>
  (["user", "token", "client-certificate", "as", "as-uid", "as-group"] as const).some(
    (name) => flags[name],
  );

function accessOf(
  { server, cluster: stored, user }: KubeTarget,
  address: string,
  proxyUrl: string | undefined,
  login: Login | undefined,
): KubeAccess {
  const cluster = {
    name: "cluster",
    server: address,
    proxyUrl,
    caFile: stored["certificate-authority"],
    caData: stored["certificate-authority-data"],
    tlsServerName: stored["tls-server-name"],
    // The library allows plain HTTP only with this field.
    skipTLSVerify: stored["insecure-skip-tls-verify"] === true || server.protocol === "http:",
  } as Cluster;
  const hasCa = Boolean(cluster.caFile || cluster.caData);
  if (hasCa && stored["insecure-skip-tls-verify"] && server.protocol === "https:") {
    throw new KubeconfigError("give a certificate authority or insecure-skip-tls-verify, not both");
  }
  return {
    getCurrentCluster: () => cluster,
    async applyToHTTPSOptions(options) {
      try {
        // The library keeps the first certificate in its agent, so each request gets a new one.
        const config = new KubeConfig();
        config.loadFromClusterAndUser(cluster, libraryUser(user, await login?.credential()));
        await config.applyToHTTPSOptions(options);
      } catch (error) {
        const [cause] = messageOf(error).split("\n", 1);
        throw new KubeError(401, "Unauthorized", `cannot log in: ${cause}`);
      }
      const request = options as RequestOptions;
      request.headers = { ...request.headers, ...impersonation(user) };
    },
    ...(login && { login }),
  };
}

/** Reads the token's file each time, because a new token replaces it before the old one expires. */
function libraryUser(user: UserEntry, credential: Credential = {}): User {
  const base64 = (pem = ""): string => Buffer.from(pem).toString("base64");
  const stored = user.tokenFile ? readFileSync(user.tokenFile, "utf8").trim() : user.token;
  return {
    name: "user",
    token: credential.token ?? stored,
    username: user.username,
    password: user.password ?? "",
    certFile: user["client-certificate"],
    keyFile: user["client-key"],
    certData: base64(credential.clientCertificateData) || user["client-certificate-data"],
    keyData: base64(credential.clientKeyData) || user["client-key-data"],
  } as User;
}

/** The library sends only the user's name. */
function impersonation(user: UserEntry): Record<string, string | string[]> {
  if (!user.as) return {};
  // Node writes a header as Latin-1, and the server reads UTF-8.
  const bytes = (value: string): string => Buffer.from(value).toString("latin1");
  const extras = Object.entries(user["as-user-extra"] ?? {}).map(([key, values]) => [
    `Impersonate-Extra-${encodeURIComponent(key)}`,
    values.map(bytes),
  ]);
  return {
    "Impersonate-User": bytes(user.as),
    ...(user["as-uid"] && { "Impersonate-Uid": bytes(user["as-uid"]) }),
    "Impersonate-Group": (user["as-groups"] ?? []).map(bytes),
    ...Object.fromEntries(extras),
  };
}
