// What the connection does without kubectl. test/kube/kubeconfig.test.ts has the rest.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { after, test } from "node:test";
import { startConnectProxy } from "../../rigs/network/connect-proxy.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import { createClock } from "../../src/io/index.ts";
import { Kubeconfig } from "../../src/operator/kubeconfig/index.ts";
import { KubeApi, KubeError } from "../../src/operator/runtime/index.ts";
import { commandGroups } from "../../src/plugin/commands/commands.ts";
import { runPlugin } from "../../src/plugin/index.ts";
import { dialThrough } from "../../src/plugin/tunnel.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-connect-"));
const { signal } = new AbortController();
const withoutKubectl = { PATH: folder.path, KUBECONFIG: join(folder.path, "absent") };

const ca = authority("ca");
/** It answers with the request's credential, and greets a port-forward with the token "new". */
const server = createServer(leaf(ca, { hosts: ["kube.test"] }), ({ headers }, response) =>
  response.end(JSON.stringify(headers.authorization ?? "none")),
);
server.on("upgrade", ({ headers }, socket) => {
  socket.on("error", () => undefined);
  if (headers.authorization !== "Bearer new") return void socket.end("HTTP/1.1 401 No\r\n\r\n");
  const key = `${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  socket.write(
    "HTTP/1.1 101 Yes\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
      "Sec-WebSocket-Protocol: v4.channel.k8s.io\r\n" +
      `Sec-WebSocket-Accept: ${hash("sha1", key, "base64")}\r\n\r\n`,
  );
  // One binary frame. A channel begins with its number and the port.
  socket.end(Buffer.from([0x82, 8, 0, 0, 0, ...Buffer.from("hello")]));
});
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = server.address() as AddressInfo;
const proxy = await startConnectProxy();
after(() => {
  proxy[Symbol.dispose]();
  server.close().closeAllConnections();
  folder.remove();
});

function write(name: string, content: string): string {
  const path = join(folder.path, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o700 });
  return path;
}

/** Connects as the operator does. Only the proxy knows the server's name. */
function accessOf(user: object, proxyUrl = proxy.url) {
  const cluster = {
    server: `https://kube.test:${port}`,
    "certificate-authority-data": btoa(ca.cert),
    "proxy-url": proxyUrl,
  };
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "c", cluster }],
    users: [{ name: "u", user }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
    "current-context": "x",
  };
  const file = write("config", JSON.stringify(config));
  const kubeconfig = new Kubeconfig({ env: withoutKubectl, file, signal, isKubectlOptional: true });
  return kubeconfig.connect().access;
}

const apiVersion = "client.authentication.k8s.io/v1";
const login = (script: string) => ({
  exec: { apiVersion, command: write("login", `#!/bin/sh\n${script}\n`) },
});

test("the plugin names a missing kubectl in one line", async () => {
  let errors = "";
  const code = await runPlugin(["status"], {
    signal,
    clock: createClock(),
    env: withoutKubectl,
    stdout: assert.fail,
    stderr: (more) => (errors += more),
  });
  assert.equal(code, 1);
  assert.match(errors, /^kubectl quoin: add kubectl to PATH.*\n$/);
});

test("without kubectl, the operator reads one file, and merges none", async () => {
  const api = new KubeApi(accessOf({ tokenFile: "token" }));
  for (const token of ["first", "second"]) {
    write("token", `${token}\n`);
    assert.equal(await api.getGroup("g"), `Bearer ${token}`);
  }
  api.close();
  const KUBECONFIG = [join(folder.path, "config"), write("other", "")].join(delimiter);
  const env = { ...withoutKubectl, KUBECONFIG };
  const merging = new Kubeconfig({ env, signal, isKubectlOptional: true });
  assert.throws(() => merging.connect(), /add kubectl to PATH/);
});

test("a missing --kubeconfig is named", () => {
  const kubeconfig = new Kubeconfig({ env: withoutKubectl, signal, file: "mistyped.yaml" });
  assert.throws(() => kubeconfig.connect(), /--kubeconfig.*mistyped.yaml/);
});

test("a pod without a kubeconfig uses its own account, and needs no kubectl", () => {
  write("pod/var/run/secrets/kubernetes.io/serviceaccount/token", "token");
  write("pod/var/run/secrets/kubernetes.io/serviceaccount/namespace", "system");
  const env = { ...withoutKubectl, KUBERNETES_SERVICE_HOST: "127.0.0.1" };
  const kubeconfig = new Kubeconfig({ env, signal, podRoot: join(folder.path, "pod") });
  const { title, namespace } = kubeconfig.connect();
  assert.deepEqual([title, namespace], ["the pod's own account", "system"]);
  assert.throws(() => kubeconfig.connect({ context: "west" }), /no context west/);
  assert.throws(() => kubeconfig.connect({ as: "dave" }), /names no server/);
});

test("a port-forward passes the proxy, and logs in again after a refusal", async () => {
  const mark = join(folder.path, "logged-in");
  const output = JSON.stringify({ apiVersion, status: { token: "%s" } });
  const script = `token=old; [ -e ${mark} ] && token=new; : >${mark}; printf '${output}' $token`;
  const stream = await dialThrough(accessOf(login(script)))("shop", "pod", 2379);
  assert.equal(String(await once(stream, "data")), "hello");
  stream.destroy();
});

test("closing ends a login program that still waits", async () => {
  const mark = join(folder.path, "waiting");
  const api = new KubeApi(accessOf(login(`: >${mark}; exec /bin/sleep 600`)));
  const refused = assert.rejects(api.getGroup("g"), /was interrupted/);
  await until("the login program", () => existsSync(mark));
  api.close();
  await refused;
});

test("a bad key, a missing file and a refusing proxy give a KubeError without a secret", async () => {
  const wrongPassword = proxy.url.replace("not-a-secret", "hunter2");
  const badKey = { "client-certificate-data": btoa(ca.cert), "client-key-data": btoa("hunter2") };
  for (const access of [
    accessOf(badKey),
    accessOf({ tokenFile: "gone" }),
    accessOf({}, wrongPassword),
  ]) {
    const api = new KubeApi(access);
    await assert.rejects(api.getGroup("g"), (error: Error) => {
      assert.ok(error instanceof KubeError, error.stack);
      assert.doesNotMatch(error.message, /hunter2|\n/);
      return true;
    });
    api.close();
  }
});

test("a request to a silent proxy times out", async (t) => {
  const silent = createTcpServer((socket) => t.after(() => socket.destroy()));
  t.after(() => silent.close());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  const api = new KubeApi(accessOf({}, `127.0.0.1:${(silent.address() as AddressInfo).port}`), 100);
  await assert.rejects(api.getGroup("g"), /100 ?ms/);
});

test("a command names its context before its first request, unless it only reads", async () => {
  const silent: string[] = [];
  const commands = Object.values(commandGroups).flat();
  for (const { examples, run, use } of commands.flatMap((it) => [it, ...(it.commands ?? [])])) {
    if (run === undefined) continue;
    const [, example = ""] = examples[0] ?? [];
    let errors = "";
    let beforeRequest: string | undefined;
    const refuse = (): Promise<never> => {
      beforeRequest ??= errors;
      return Promise.reject(new KubeError(403, "Forbidden", "no"));
    };
    const api = new Proxy({}, { get: (_, name) => (name === "close" ? () => {} : refuse) });
    await runPlugin([...example.split(" "), ...(use.includes("--") ? [] : ["-n", "shop"])], {
      signal,
      clock: createClock(),
      connect: () => ({ api: api as KubeApi, namespace: "shop", title: "context east" }),
      stdout: () => undefined,
      stderr: (more) => (errors += more),
    });
    assert.notEqual(beforeRequest, undefined, `${example}: ${errors}`);
    if (beforeRequest?.startsWith("Using context east, namespace shop.\n")) continue;
    silent.push(/^(cap|quota) \w+|\w+/.exec(example)?.[0] ?? "");
  }
  assert.equal(
    silent.join(", "),
    "status, check, plan, logs, users, report, version, history, diff, du, export, top, cap list, quota list",
  );
});
