/**
 * Gets credentials that expire. kubectl has no command that prints them, so a login program is run
 * here, by the protocol client.authentication.k8s.io.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { isatty } from "node:tty";
import { KubeConfig } from "@kubernetes/client-node";
import { checkExecCredentialPluginPolicy } from "@kubernetes/client-node/dist/exec_credential_policy.js";
import { messageOf } from "../../lib/caught.ts";
import type { KubeFlags, LoginProgram } from "./format.ts";
import type { Kubectl } from "./kubectl.ts";
import type { KubeTarget } from "./target.ts";

/** The status of an ExecCredential. The certificate and the key are PEM. */
export interface Credential {
  readonly token?: string | undefined;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string | undefined;
}

export interface LoginOptions {
  readonly env: NodeJS.ProcessEnv;
  /** Ends a login program that runs at that moment. */
  readonly signal: AbortSignal;
  /** Shell completion must not prompt. */
  readonly isSilent?: boolean;
}

const hasExpired = ({ expirationTimestamp = "" }: Credential): boolean =>
  Date.parse(expirationTimestamp) <= Date.now();

/** Keeps a credential in memory until it expires or is refused. One login runs at a time. */
export class Login {
  readonly #logIn: (signal: AbortSignal) => Promise<Credential>;
  #kept: Credential | undefined;
  #running: { readonly result: Promise<Credential>; readonly stop: AbortController } | undefined;

  constructor(logIn: (signal: AbortSignal) => Promise<Credential>) {
    this.#logIn = logIn;
  }

  async credential(): Promise<Credential> {
    if (this.#kept !== undefined && !hasExpired(this.#kept)) return this.#kept;
    if (this.#running !== undefined) return this.#running.result;
    const stop = new AbortController();
    this.#running = { result: this.#logIn(stop.signal), stop };
    try {
      this.#kept = await this.#running.result;
      return this.#kept;
    } finally {
      this.#running = undefined;
    }
  }

  forget(): void {
    this.#kept = undefined;
  }

  /** Ends the running login. A later one may start, because an interrupted command still cleans up. */
  interrupt(): void {
    this.#running?.stop.abort();
  }
}

/** Rejects with an Error whose message is one line, and has nothing of the program's output. */
export async function runLoginProgram(
  program: LoginProgram,
  target: KubeTarget,
  { env, signal, isSilent }: LoginOptions,
): Promise<Credential> {
  const { apiVersion, command, interactiveMode, installHint = "" } = program;
  const failure = (what: string): Error => new Error(`the login program ${command} ${what}`);
  const interactive = interactiveMode !== "Never" && !isSilent && isatty(0);
  if (interactiveMode === "Always" && !interactive) throw failure("needs a terminal");
  const spec = { interactive, ...(program.provideClusterInfo && { cluster: clusterInfo(target) }) };
  const policy = new KubeConfig().loadExecCredentialPluginPolicyFromKuberc();
  const child = spawn(checkExecCredentialPluginPolicy(policy, command, env), program.args ?? [], {
    signal,
    stdio: [interactive ? "inherit" : "ignore", "pipe", isSilent ? "ignore" : "inherit"],
    env: {
      ...env,
      ...Object.fromEntries((program.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: "ExecCredential", spec }),
    },
  });
  const [output, [code, signalName]] = await Promise.all([
    text(child.stdout),
    once(child, "exit"),
  ]).catch((error: NodeJS.ErrnoException) => {
    // A process that the program has started may still hold the pipe.
    child.stdout.destroy();
    if (signal.aborted) throw failure("was interrupted");
    if (error.code !== "ENOENT") throw failure(`cannot be started: ${messageOf(error)}`);
    throw failure(`was not found. ${installHint.replace(/[\s\p{Cc}]+/gu, " ")}`.trim());
  });
  if (code !== 0) throw failure(`ended with ${signalName ?? `exit code ${code}`}`);
  const credential = credentialIn(output, apiVersion);
  if (credential === undefined) throw failure(`printed no credential of ${apiVersion}`);
  return credential;
}

function credentialIn(output: string, apiVersion: string): Credential | undefined {
  try {
    const printed = JSON.parse(output) as { apiVersion: string; status: Credential };
    const { token, clientCertificateData, clientKeyData } = printed.status;
    const isComplete = token || (clientCertificateData && clientKeyData);
    return isComplete && printed.apiVersion === apiVersion ? printed.status : undefined;
  } catch {
    return undefined;
  }
}

function clusterInfo({ cluster }: KubeTarget): object {
  const caFile = cluster["certificate-authority"];
  const extensionName = "client.authentication.k8s.io/exec";
  return {
    server: cluster.server,
    "tls-server-name": cluster["tls-server-name"],
    "insecure-skip-tls-verify": cluster["insecure-skip-tls-verify"],
    "certificate-authority-data": caFile
      ? readFileSync(caFile, "base64")
      : cluster["certificate-authority-data"],
    "proxy-url": cluster["proxy-url"],
    config: cluster.extensions?.find((it) => it.name === extensionName)?.extension,
  };
}

/**
 * The token of a user with `auth-provider`. A request by kubectl renews it if that is needed, and
 * stores it in the kubeconfig. Throws KubeconfigError.
 */
export function providerCredential(
  kubectl: Kubectl,
  target: KubeTarget,
  flags: KubeFlags,
): Credential {
  const passed = [
    "cluster",
    "user",
    "server",
    "certificate-authority",
    "insecure-skip-tls-verify",
    "tls-server-name",
  ] as const;
  const args = passed.flatMap((name) => (flags[name] ? `--${name}=${flags[name]}` : []));
  kubectl.run(["get", "--raw=/version", `--context=${target.contextName}`, ...args]);
  const user = kubectl.view().users?.find((it) => it.name === target.userName)?.user;
  return { token: user?.["auth-provider"]?.config?.["id-token"] };
}
