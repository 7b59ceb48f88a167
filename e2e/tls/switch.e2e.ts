// Switches TLS on, to another issuer and off on one running cluster, while clients write.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { issueLeaf, makeAuthority } from "../../src/pki/index.ts";
import type { Access } from "../rig/access.ts";
import {
  kubectl,
  on,
  secondsSince,
  secretField,
  TestCluster,
  useNamespace,
  Writers,
} from "../rig/index.ts";

const namespace = useNamespace("tls-switch");
const cluster = new TestCluster(namespace, "shop");
const base = { replicas: 3, storage: { size: "1Gi" } };
const off = { client: { mode: "Disabled" }, peer: { mode: "Disabled" } };
const ref = (name: string) => ({ name });
const given = {
  client: {
    mode: "Secret",
    secretRef: ref("web"),
    allowPlaintext: false,
    clientSecretRef: ref("admin"),
    applicationSecretRef: ref("apps"),
  },
  peer: { mode: "Secret", secretRef: ref("peers") },
};
let plain: Access;
let ids: string[];

test(
  "TLS goes on while a client writes in plain text, and status counts that client",
  on(cluster, async (t) => {
    await cluster.apply({ ...base, tls: off });
    await cluster.settled(3);
    plain = await cluster.access();
    ids = await cluster.memberIds();
    await whileWriting(t, plain, "on", async () => {
      const tls = {
        client: { mode: "Operator", allowPlaintext: true },
        peer: { mode: "Operator" },
      };
      await cluster.apply({ ...base, tls });
      await cluster.statusReaches("https URLs", ({ tls }) => tls?.peer === "Operator");
      await cluster.settled(3);
      await cluster.statusReaches("a plain client", (s) => (s.plainClients?.count ?? 0) > 0);
    });
    await assertUrls("https");
  }),
);

test(
  "another issuer takes over while clients write over TLS, and plain text is then refused",
  on(cluster, async (t) => {
    const before = await cluster.access();
    const identity = await giveSecrets();
    await whileWriting(t, before, "trusted", async () => {
      await cluster.apply({ ...base, tls: given });
      await cluster.statusReaches("both issuers trusted", ({ tlsPorts }) => {
        return tlsPorts?.client?.next !== undefined && tlsPorts.client.previous === undefined;
      });
    });
    // The Secret for applications has both CAs now.
    const both = await cluster.access();
    await whileWriting(t, { ...both, tls: { ...both.tls, ...identity } }, "signs", async () => {
      const client = { ...given.client, issuerOverlap: "0s" };
      await cluster.apply({ ...base, tls: { ...given, client } });
      await cluster.statusReaches("only TLS", (s) => s.tlsPorts?.client?.stage === "TLS");
      await cluster.settled(3);
    });
    assert.equal(await secretField(namespace, "shop-client", "tls.crt"), String(identity.cert));
    await assertUrls("https");
    await assertRefused(plain);
    await assertRefused(both);
  }),
);

test(
  "TLS goes off while a client writes, once the operator has a password",
  on(cluster, async (t) => {
    await cluster.etcdctl("user", "add", "root:secret");
    await cluster.etcdctl("user", "grant-role", "root", "root");
    await cluster.etcdctl("user", "add", "admin", "--no-password");
    await cluster.etcdctl("user", "grant-role", "admin", "root");
    await cluster.etcdctl("auth", "enable");
    await cluster.apply({ ...base, tls: off });
    await cluster.statusReaches("the refusal", ({ conditions = [] }) =>
      conditions.some((c) => c.reason === "TLSSwitchBlocked" && c.message.includes("spec.auth")),
    );
    const login = ["--from-literal=username=root", "--from-literal=password=secret"];
    await cluster.kubectl("create", "secret", "generic", "root", ...login);
    await cluster.apply({ ...base, tls: off, auth: { secretRef: ref("root") } });
    await cluster.statusReaches("http URLs", ({ tls }) => tls?.client === "Disabled");
    const root = { ...plain, user: { name: "root", password: "secret" } };
    await whileWriting(t, root, "off", async () => {
      await cluster.statusReaches("no TLS", (s) => s.tlsPorts?.client?.stage === "Plain");
      await cluster.settled(3);
    });
    await cluster.etcdctl("--user=root:secret", "auth", "disable");
    await assertUrls("http");
    for (const { spec } of await cluster.pods()) {
      assert.deepEqual(
        spec?.volumes?.filter((volume) => volume.secret),
        [],
      );
    }
  }),
);

async function whileWriting(
  t: TestContext,
  access: Access,
  name: string,
  work: () => Promise<void>,
): Promise<void> {
  await using writers = new Writers(access, `${name}/`);
  await writers.progress(20);
  const started = performance.now();
  await work();
  await writers.progress(20);
  t.diagnostic(`${name}: ${secondsSince(started)}, ${await writers.stop()}`);
  await writers.assertNothingLost();
}

/** The members are the same as at first, and every URL has this scheme. */
async function assertUrls(scheme: string): Promise<void> {
  assert.deepEqual(await cluster.memberIds(), ids);
  const urls = [
    ...((await cluster.etcdctl("member", "list")).match(/https?:/g) ?? []),
    ...((await cluster.get()).status?.endpoints ?? []),
    await secretField(namespace, "shop-client", "endpoints"),
  ];
  assert.deepEqual(
    urls.map((url) => url.split(":")[0]),
    Array(10).fill(scheme),
  );
}

async function assertRefused(access: Access): Promise<void> {
  using client = new Client(access);
  await assert.rejects(client.kv.get("any", { timeoutMs: 1000 }));
}

/** Creates the Secrets of `given`, and returns the applications' certificate and key. */
async function giveSecrets(): Promise<{ cert: Buffer; key: Buffer }> {
  const now = Date.now();
  const times = { notBefore: new Date(now - 60_000), notAfter: new Date(now + 86_400_000) };
  const authority = makeAuthority({ ...times, commonName: "the company" });
  const hosts = [`*.shop-peer.${namespace}.svc`, `shop-client.${namespace}.svc`, "127.0.0.1"];
  const make = async (name: string, ...usages: ("server" | "client")[]) => {
    const { cert, key } = issueLeaf(authority, { ...times, commonName: name, hosts, usages });
    const stringData = { "tls.crt": cert, "tls.key": key, "ca.crt": authority.cert };
    const object = { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData };
    await kubectl(["apply", "-f", "-"], JSON.stringify(object));
    return { cert: Buffer.from(cert), key: Buffer.from(key) };
  };
  await make("web", "server");
  await make("peers", "server", "client");
  await make("admin", "client");
  return make("apps", "client");
}
