// Compares the plugin with kubectl, on two API servers whose clusters have the same names.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { stringify } from "yaml";
import { root } from "../../rigs/checkout.ts";
import { type ApiServer, admin, missingTools, startApiServer } from "../../rigs/kube/api-server.ts";
import { pathWithKubectl } from "../../rigs/kube/kubectl.ts";
import { startConnectProxy } from "../../rigs/network/connect-proxy.ts";
import { launchers } from "../../rigs/programs.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-kubeconfig-"));
const clientCa = authority("clients");
const servers = new AsyncDisposableStack();
const sites = {} as Record<"staging" | "production", ApiServer>;
type Site = keyof typeof sites;

function write(name: string, content: string | Uint8Array): string {
  const path = join(folder.path, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o700 });
  return path;
}

async function run([program = "", ...args]: string[], variables: NodeJS.ProcessEnv, input = "") {
  const PATH = `${launchers}${delimiter}${pathWithKubectl}`;
  const env = { PATH, HOME: folder.path, ...variables };
  const child = spawn(program, args, { env, cwd: tmpdir() });
  child.stdin.on("error", () => undefined).end(input);
  const ends = [text(child.stdout), text(child.stderr), once(child, "close")] as const;
  const [stdout, stderr, [code]] = await Promise.all(ends);
  return { code: code as number, stdout, stderr };
}

const plugin = (line: string, env: NodeJS.ProcessEnv) =>
  run(["kubectl", "quoin", ...line.split(" ")], env);

async function asAdmin(site: Site, line: string, input?: object): Promise<string> {
  const env = { KUBECONFIG: sites[site].kubeconfig(admin) };
  const { code, stdout, stderr } = await run(
    ["kubectl", ...line.split(" ")],
    env,
    JSON.stringify(input),
  );
  assert.equal(code, 0, stderr);
  return stdout;
}

/** A kubeconfig as an installer writes it. The user has the same name at both sites. */
function configOf(site: Site, user: object = { token: admin }, cluster: object = {}) {
  const { url, folder: ofServer } = sites[site];
  const trust = { "certificate-authority": `${ofServer}/certs/apiserver.crt` };
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: site, cluster: { server: url, ...trust, ...cluster } }],
    users: [{ name: "admin", user }],
    contexts: [{ name: site, context: { cluster: site, user: "admin", namespace: "shop" } }],
    "current-context": site,
  };
}

const fileOf = (name: string, config: object): string => write(name, stringify(config));
const listing = (...files: string[]) => ({ KUBECONFIG: files.join(delimiter) });
const both = () =>
  listing(fileOf("staging", configOf("staging")), fileOf("production", configOf("production")));

/** Asserts that kubectl and the plugin reach that site, or are both refused. Returns the plugin's stderr. */
async function assertReach(expected: Site | "refused", env: NodeJS.ProcessEnv, flags = "") {
  const words = flags.split(" ").filter(Boolean);
  const outcomes = await Promise.all([
    run(["kubectl", "get", "etcdclusters", ...words], env),
    run(["kubectl", "quoin", "status", ...words], env),
  ]);
  const reached = outcomes.map(({ code, stdout }) =>
    code === 0 ? /only-in-(\w+)/.exec(stdout)?.[1] : "refused",
  );
  assert.deepEqual(reached, [expected, expected], JSON.stringify({ flags, outcomes }));
  return outcomes[1].stderr;
}

const apiVersion = "client.authentication.k8s.io/v1";
const credential = (status: object): string =>
  `cat <<'END'\n${JSON.stringify({ apiVersion, kind: "ExecCredential", status })}\nEND`;

/** A kubeconfig for production, whose user has this script as its login program. */
function withLogin(script: string, more: object = {}) {
  const command = write("login", `#!/bin/sh\n${script}\n`);
  const exec = { apiVersion, command, interactiveMode: "IfAvailable", ...more };
  return listing(fileOf("exec", configOf("production", { exec })));
}

describe("the plugin and kubectl", { skip: missingTools("newest") }, () => {
  before(async () => {
    sites.staging = servers.use(await startApiServer("newest"));
    sites.production = servers.use(
      await startApiServer("newest", undefined, [
        `--etcd-servers=${sites.staging.store.endpoint}`,
        "--etcd-prefix=/production",
        `--client-ca-file=${write("clients.crt", clientCa.cert)}`,
      ]),
    );
    for (const site of ["staging", "production"] as const) {
      await asAdmin(site, `create -f ${join(root, "crds")}`);
      await asAdmin(site, "create namespace shop");
      await asAdmin(
        site,
        "create clusterrolebinding c --clusterrole=cluster-admin --group=ops --user=carol",
      );
      for (const name of ["orders", `only-in-${site}`]) {
        const spec = { replicas: 1, storage: { size: "8Gi" } };
        const metadata = { name, namespace: "shop" };
        const cluster = { apiVersion: "quoin.dev/v1alpha1", kind: "EtcdCluster", metadata, spec };
        await until("the definition to be served", () => asAdmin(site, "create -f -", cluster));
      }
    }
  });
  after(async () => {
    await servers.disposeAsync();
    folder.remove();
  });

  test("a change goes to kubectl's current context, which the plugin names first", async () => {
    const { code, stderr } = await plugin("hibernate on orders", both());
    assert.equal(code, 0, stderr);
    assert.equal(stderr, `Using context staging (${sites.staging.url}), namespace shop.\n`);
    const state = "get -n shop etcdcluster orders -o jsonpath={.spec.hibernation.enabled}";
    assert.equal(await asAdmin("staging", state), "true");
    assert.notEqual(await asAdmin("production", state), "true");
  });

  test("a switchover reaches and names both contexts", async () => {
    const line = "switchover only-in-staging --to-context=production --to=only-in-production";
    const { stderr } = await plugin(line, both());
    assert.match(stderr, /^Using context staging .*\nUsing context production .*, namespace shop/);
    assert.match(stderr, /only-in-production in production is no standby/);
    const overridden = await plugin(`${line} --token=${admin}`, both());
    assert.match(overridden.stderr, /remove --token/);
  });

  test("both merge the files alike", async () => {
    const production = fileOf("production", configOf("production"));
    assert.equal(await assertReach("staging", both()), "");
    await assertReach("production", both(), "--context=production");
    await assertReach("production", both(), `--kubeconfig=${production}`);
    await assertReach("refused", both(), "--context=other");
    const undecided = fileOf("undecided", { ...configOf("staging"), "current-context": "" });
    const unusable = [join(folder.path, "absent"), write("empty", "")];
    await assertReach("production", listing(...unusable, undecided, production));
    // The first file's user counts, also for the second file's context.
    const stranger = fileOf("stranger", configOf("staging", { token: "wrong" }));
    await assertReach("refused", listing(stranger, production), "--context=production");
    fileOf(".kube/config", configOf("production"));
    await assertReach("production", {});
  });

  test("both take UTF-16, a repeated key and a context without a cluster", async () => {
    const config = configOf("staging");
    const stray = { name: "stray", context: { cluster: "", user: "" } };
    const yaml = stringify({ ...config, contexts: [stray, ...config.contexts] });
    await assertReach("staging", listing(write("utf16", Buffer.from(`\ufeff${yaml}`, "utf16le"))));
    await assertReach("staging", listing(write("twice", `current-context: stray\n${yaml}`)));
  });

  test("a relative path refers to the file that has the entry", async () => {
    write("far/token", `${admin}\n`);
    write("far/ca.crt", readFileSync(`${sites.production.folder}/certs/apiserver.crt`));
    write("far/bin/login", `#!/bin/sh\n${credential({ token: admin })}\n`);
    const exec = { apiVersion, command: "./bin/login", interactiveMode: "Never" };
    for (const user of [{ tokenFile: "token" }, { exec }]) {
      const config = configOf("production", user, { "certificate-authority": "ca.crt" });
      const files = [write("empty", ""), fileOf("far/config", config), both().KUBECONFIG];
      await assertReach("production", listing(...files));
    }
  });

  test("kubectl's flags override the context", async () => {
    const { url, folder: ofServer } = sites.production;
    const carol = leaf(clientCa, { commonName: "carol" });
    const pair = `--client-certificate=${write("c.crt", carol.cert)} --client-key=${write("c.key", carol.key)}`;
    for (const [expected, flags] of [
      ["production", "--cluster=production --request-timeout=90"],
      ["production", `-s ${url} --certificate-authority=${ofServer}/certs/apiserver.crt`],
      ["production", `--server=${url} --insecure-skip-tls-verify`],
      ["refused", `--server=${url}`],
      ["refused", "--tls-server-name=other"],
      ["refused", "--token=wrong"],
      ["refused", "--user=nobody"],
      ["refused", "--as=dave"],
      ["staging", "--as=dave --as-group=guests --as-group=ops"],
      ["production", `--context=production --token=wrong ${pair}`],
    ] as const) {
      await assertReach(expected, both(), flags);
    }
  });

  test("a login program gets its input, shows its prompt, and may return a certificate", async () => {
    const { cert, key } = leaf(clientCa, { commonName: "carol" });
    const status = { clientCertificateData: cert, clientKeyData: key };
    const script = `echo "$1 $CODE $KUBERNETES_EXEC_INFO" >&2\n${credential(status)}`;
    const more = { args: ["Enter"], env: [{ name: "CODE", value: "ABCD" }] };
    const env = withLogin(script, { ...more, provideClusterInfo: true });
    const inputOf = (stderr: string): unknown => JSON.parse(stderr.replace("Enter ABCD ", ""));
    const ofKubectl = await run(["kubectl", "get", "--raw=/version"], env);
    assert.deepEqual(
      inputOf(await assertReach("production", env)),
      JSON.parse(JSON.stringify(inputOf(ofKubectl.stderr)), (_, it) => it ?? undefined),
    );
  });

  test("a login program reads the terminal, and fails without one if it needs one", async () => {
    const script = `read -r typed; [ "$typed" = 1234 ] && ${credential({ token: admin })}`;
    const env = withLogin(script, { interactiveMode: "Always" });
    const typed = await run(["script", "-qec", "kubectl quoin status", "/dev/null"], env, "1234\n");
    assert.match(typed.stdout, /only-in-production/);
    assert.match(await assertReach("refused", env), /^kubectl quoin: .* needs a terminal\n$/);
  });

  test("a login program runs again only if its credential has expired or is refused", async () => {
    const log = join(folder.path, "runs");
    const runsWith = async (first: object): Promise<number> => {
      rmSync(log, { force: true });
      const later = credential({ token: admin });
      const script = `if [ -e ${log} ]; then ${later}\nelse ${credential(first)}\nfi; echo >>${log}`;
      const { code, stderr } = await plugin("plan orders", withLogin(script));
      assert.equal(code, 0, stderr);
      return readFileSync(log).length;
    };
    assert.equal(await runsWith({ token: admin, expirationTimestamp: "2999-01-01T00:00:00Z" }), 1);
    assert.equal(await runsWith({ token: admin, expirationTimestamp: "2001-01-01T00:00:00Z" }), 2);
    assert.equal(await runsWith({ token: "revoked" }), 2);
  });

  test("a login that fails, or that kuberc forbids, gives one line", async () => {
    const policy = { apiVersion: "kubectl.config.k8s.io/v1beta1", kind: "Preference" };
    const KUBERC = fileOf("kuberc", { ...policy, credentialPluginPolicy: "DenyAll" });
    for (const [script, more, variables, cause] of [
      ["exit 3", {}, {}, /exit code 3/],
      [`echo ${admin}`, {}, {}, /printed no credential/],
      ["", { command: "absent", installHint: "Get it\nthere" }, {}, /not found. Get it there/],
      [credential({ token: admin }), {}, { KUBERC }, /DenyAll/],
    ] as const) {
      const stderr = await assertReach("refused", { ...withLogin(script, more), ...variables });
      assert.match(stderr, /^kubectl quoin: cannot log in: .*\n$/);
      assert.match(stderr, cause);
      assert.ok(!stderr.includes(admin));
    }
  });

  test("kubectl supplies the token of an auth-provider", async () => {
    await asAdmin("staging", "create serviceaccount reader");
    await asAdmin("staging", "set subject clusterrolebinding c --serviceaccount=default:reader");
    // Like an ID token, this is a JWT that has not expired.
    const token = (await asAdmin("staging", "create token reader")).trim();
    const config = { "idp-issuer-url": sites.staging.url, "client-id": "c", "id-token": token };
    const providing = (name: string) =>
      listing(fileOf("provider", configOf("staging", { "auth-provider": { name, config } })));
    await assertReach("staging", providing("oidc"));
    assert.match(await assertReach("refused", providing("gcp")), /^kubectl quoin: .*gcp.*\n$/);
  });

  test("both use the proxy of proxy-url or of the variables, unless NO_PROXY exempts the server", async () => {
    using proxy = await startConnectProxy();
    // Go uses no proxy for a loopback address. This address is none, and still means this machine.
    const server = sites.staging.url.replace("127.0.0.1", "0.0.0.0");
    const cluster = { server, "tls-server-name": "kubernetes" };
    const named = { ...cluster, "proxy-url": proxy.url };
    for (const [fields, variables, isProxied] of [
      [cluster, { HTTPS_PROXY: proxy.url }, true],
      [cluster, { https_proxy: proxy.url.replace("http://", "") }, true],
      [cluster, { HTTPS_PROXY: proxy.url, NO_PROXY: "other,0.0.0.0/8" }, false],
      [cluster, { HTTP_PROXY: proxy.url }, false],
      [{}, { HTTPS_PROXY: proxy.url }, false],
      [named, { NO_PROXY: "*" }, true],
    ] as const) {
      const file = fileOf("proxied", configOf("staging", { token: admin }, fields));
      for (const line of ["get etcdclusters", "quoin status"]) {
        proxy.tunnels.length = 0;
        const words = ["kubectl", ...line.split(" ")];
        const { code, stderr } = await run(words, { ...listing(file), ...variables });
        const outcome = [code, proxy.tunnels.length > 0];
        assert.deepEqual(outcome, [0, isProxied], JSON.stringify([line, variables, stderr]));
      }
    }
  });

  test("an operator outside a pod merges the files as kubectl does", async () => {
    const addresses = "--metrics-bind-address=127.0.0.1:0 --health-probe-bind-address=127.0.0.1:0";
    const env = { PATH: pathWithKubectl, HOME: folder.path, ...both() };
    const child = spawn(join(launchers, "quoin"), ["operator", ...addresses.split(" ")], { env });
    const ended = once(child, "close");
    let log = "";
    for (const output of [child.stdout, child.stderr]) output.on("data", (more) => (log += more));
    try {
      const [, server] = await until(
        "the operator's first line",
        () => /"server":"(.*?)"/.exec(log) ?? undefined,
        120,
      );
      assert.equal(server, sites.staging.url);
    } finally {
      child.kill("SIGKILL");
      await ended;
    }
  });
});
