/**
 * Runs a real kube-apiserver, its etcd and the controller manager on loopback, without nodes.
 * e2e/tools/build.sh builds the binaries. Without them the tests are skipped.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { get } from "node:https";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { KubeApi } from "../../src/operator/runtime/index.ts";
import { createMembers, type Member, type Program } from "../members/member.ts";
import { freePorts } from "../network/free-ports.ts";
import { Hopeless, until } from "../until.ts";

const cache = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quoin", "tools");

/** Kubernetes' newest release, the oldest that is supported (docs/install.md), and a candidate of the next. */
export type Release = "newest" | "oldest" | "next";

/** Which of e2e/tools holds a program. */
const toolOf = (name: string, release: Release): string => {
  if (name === "etcd" || name === "cert-manager") return name;
  return name === "kube-apiserver" && release !== "newest" ? `k8s-${release}` : "k8s";
};

/** Path of a built program, or undefined. The newest controllers serve the other API servers too. */
export function findProgram(name: string, release: Release): string | undefined {
  if (!existsSync(cache)) return undefined;
  const folder = new RegExp(`^${toolOf(name, release)}-[0-9a-f]{16}$`);
  return readdirSync(cache)
    .filter((it) => folder.test(it))
    .map((it) => join(cache, it, name))
    .find((path) => existsSync(path));
}

/** Why tests cannot run; false when they can. */
export function missingTools(release: Release): string | false {
  const needed = ["etcd", "kube-apiserver", "kube-controller-manager"];
  const missing = needed.filter((name) => findProgram(name, release) === undefined);
  const tools = [...new Set(missing.map((name) => toolOf(name, release)))];
  return missing.length > 0 && `not built: bash e2e/tools/build.sh ${tools.join(" ")}`;
}

/** Bearer token of the administrator. */
export const admin = "admin-token";
export const operatorToken = "operator-token";
/** Token of an operator account that starts without permissions. */
export const scopedToken = "scoped-token";

export interface ApiServer extends AsyncDisposable {
  readonly folder: string;
  readonly url: string;
  readonly store: Member;
  /** A client with this bearer token. An older operator needs its own class. */
  api(token: string, Api?: typeof KubeApi): KubeApi;
  kubeconfig(token: string): string;
  /** Runs further controllers of Kubernetes, such as "cronjob-controller", until the server's end. */
  addControllers(...names: string[]): void;
  /** Stops the API server (not its etcd) and starts it again on the same port. */
  stop(): Promise<void>;
  start(): Promise<void>;
}

/**
 * By default its store is a real etcd. With `etcdFlags` it uses the caller's, and `store` does not run.
 * They come last, so they can override other flags too.
 */
export async function startApiServer(
  release: Release,
  storeProgram?: Program,
  etcdFlags?: readonly string[],
): Promise<ApiServer> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-api-"));
  const [port, managerPort] = (await freePorts(2)) as [number, number];
  writeKeys(folder);
  const children: ChildProcess[] = [];
  const run = (name: string, args: string[]): ChildProcess => {
    const log = openSync(join(folder, `${name}.log`), "a");
    const child = spawn(findProgram(name, release) ?? name, args, {
      stdio: ["ignore", log, log],
      // Collecting garbage less often trades memory for processor time.
      env: { ...process.env, GOGC: "400", GOMEMLIMIT: "1000MiB" },
    });
    children.push(child);
    return child;
  };
  const etcd: Program = { name: "etcd", command: [findProgram("etcd", release) ?? "etcd"] };
  const flags = ["--unsafe-no-fsync", "--log-level=error"];
  const [store] = (await createMembers(storeProgram ?? etcd, folder, 1, flags)) as [Member];
  if (etcdFlags === undefined) store.start();
  const kubeconfig = (token: string): string => {
    const path = join(folder, `${token}.kubeconfig`);
    writeFileSync(path, JSON.stringify(configOf(port, token)));
    return path;
  };
  const api = (token: string, Api = KubeApi): KubeApi => {
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig(token));
    return new Api(config);
  };
  let server: ChildProcess;
  const start = async (): Promise<void> => {
    const toStore = etcdFlags ?? [`--etcd-servers=${store.endpoint}`];
    server = run("kube-apiserver", [...serverArgs(folder, port), ...toStore]);
    const probe = api(admin);
    const answers = async (): Promise<boolean> => {
      if (server.exitCode !== null) throw new Hopeless(`kube-apiserver ended, see ${folder}`);
      await probe.get(
        { group: "", apiVersion: "v1", kind: "Namespace", plural: "namespaces" },
        undefined,
        "default",
      );
      // The controller manager exits if the API server is not healthy within ten seconds.
      return isHealthy(port);
    };
    await until("the API server to answer", answers, 180, 250);
  };
  const endAll = () => Promise.all([...children.toReversed().map(end), store.stop("SIGKILL")]);
  try {
    await start();
  } catch (error) {
    await endAll();
    throw error;
  }
  run("kube-controller-manager", [
    `--kubeconfig=${kubeconfig(admin)}`,
    "--controllers=statefulset-controller,job-controller,garbage-collector-controller,persistentvolumeclaim-protection-controller,serviceaccount-controller,disruption-controller",
    "--leader-elect=false",
    `--secure-port=${managerPort}`,
    `--cert-dir=${folder}/kcm`,
    "--bind-address=127.0.0.1",
    "--kube-api-qps=300",
    "--kube-api-burst=500",
  ]);
  return {
    folder,
    url: `https://127.0.0.1:${port}`,
    store,
    api,
    kubeconfig,
    addControllers: (...names) =>
      void run("kube-controller-manager", [
        `--kubeconfig=${kubeconfig(admin)}`,
        `--controllers=${names.join(",")}`,
        "--leader-elect=false",
        "--secure-port=0",
      ]),
    start,
    stop: () => end(server),
    async [Symbol.asyncDispose]() {
      await endAll();
      if (!process.env["KEEP"]) rmSync(folder, { recursive: true, force: true });
    },
  };
}

function isHealthy(port: number): Promise<boolean> {
  const headers = { authorization: `Bearer ${admin}` };
  const options = { headers, agent: false, rejectUnauthorized: false };
  return new Promise((resolve, reject) => {
    get(`https://127.0.0.1:${port}/healthz`, options, (response) => {
      resolve(response.resume().statusCode === 200);
    }).on("error", reject);
  });
}

function writeKeys(folder: string): void {
  mkdirSync(join(folder, "kcm"));
  const { privateKey, publicKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  writeFileSync(join(folder, "sa.key"), privateKey);
  writeFileSync(join(folder, "sa.pub"), publicKey);
  const account = (namespace: string): string =>
    `system:serviceaccount:${namespace}:quoin-operator`;
  const groups = '"system:serviceaccounts,system:authenticated"';
  const lines = [
    `${admin},admin,1,system:masters`,
    `${operatorToken},${account("quoin-system")},2,${groups}`,
    `${scopedToken},${account("scoped")},3,${groups}`,
  ];
  writeFileSync(join(folder, "tokens.csv"), `${lines.join("\n")}\n`);
}

function serverArgs(folder: string, port: number): string[] {
  return [
    "--bind-address=127.0.0.1",
    "--advertise-address=127.0.0.1",
    // Endpoints cannot have a loopback address, and no test uses the server's Service.
    "--endpoint-reconciler-type=none",
    `--secure-port=${port}`,
    `--cert-dir=${folder}/certs`,
    "--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112",
    "--service-account-issuer=https://kubernetes.default.svc",
    `--service-account-key-file=${folder}/sa.pub`,
    `--service-account-signing-key-file=${folder}/sa.key`,
    `--token-auth-file=${folder}/tokens.csv`,
    "--authorization-mode=RBAC",
    "--disable-admission-plugins=ServiceAccount",
    "--profiling=false",
  ];
}

const configOf = (port: number, token: string) => ({
  apiVersion: "v1",
  kind: "Config",
  clusters: [
    {
      name: "c",
      cluster: { server: `https://127.0.0.1:${port}`, "insecure-skip-tls-verify": true },
    },
  ],
  users: [{ name: "u", user: { token } }],
  contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
  "current-context": "x",
});

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), 5_000);
  await gone;
  clearTimeout(timer);
}
