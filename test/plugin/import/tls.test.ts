// Tests the certificates that `kubectl quoin import` chooses or issues.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { needsOpenssl, weakAuthority } from "../../../rigs/tls/certificate-recipes.ts";
import {
  type Authority,
  isIssuedBy,
  issueLeaf,
  makeAuthority,
  readCertificate,
  splitBundle,
} from "../../../src/pki/index.ts";
import { FakeNamespace, oldEtcd, operatorIn, secret } from "./namespace.ts";

const command = "import --from-statefulset db";
const valid = { notBefore: new Date(), notAfter: new Date(Date.now() + 86_400_000) };
const clientCa = makeAuthority({ ...valid, commonName: "clients" });
const peerCa = makeAuthority({ ...valid, commonName: "peers" });
const mutual = [
  ...["--listen-client-urls=https://0.0.0.0:2379", "--listen-peer-urls=https://0.0.0.0:2380"],
  ...[
    "--cert-file=/client/cert.pem",
    "--key-file=/client/key.pem",
    "--trusted-ca-file=/client/ca.crt",
  ],
  ...[
    "--peer-cert-file=/peer/cert.pem",
    "--peer-trusted-ca-file=/peer/ca.crt",
    "--peer-cert-allowed-cn=member",
  ],
];

function withTls(args = mutual, annotations = {}, client: Authority = clientCa): FakeNamespace {
  const sides = Object.entries({ client, peer: peerCa });
  const hosts = ["*.db-headless.shop.svc", "db.example.com"];
  const secrets = sides.flatMap(([side, ca]) => {
    const { cert, key } = issueLeaf(ca, { ...valid, commonName: "old", hosts, usages: ["server"] });
    return [
      secret(side, { "cert.pem": cert, "key.pem": key, "ca.crt": ca.cert }, annotations),
      secret(`${side}-ca`, { "tls.crt": ca.cert, "tls.key": ca.key }),
    ];
  });
  const volumeMounts = sides.map(([name]) => ({ name, mountPath: `/${name}` }));
  const volumes = sides.map(([name]) => ({ name, secret: { secretName: name } }));
  return new FakeNamespace([...oldEtcd({ args, volumeMounts }, { volumes }), ...secrets]);
}

const issuing = `${command} --ca-secret=client-ca --peer-ca-secret=peer-ca`;

test("certificates come from the old CAs, with the names that both sides check", async () => {
  const shop = withTls();
  assert.match((await shop.run(command)).errors, /add --ca-secret/);
  assert.match((await shop.run(`${command} --ca-secret=none`)).errors, /no Secret none/);
  assert.match(
    (await shop.run(`${command} --ca-secret=client`)).errors,
    /Secret client .*CA .*tls\.crt/,
  );
  assert.match(
    (await shop.run(`${command} --ca-secret=client-ca`)).errors,
    /another CA with --peer-ca-secret/,
  );
  const ref = (role: string): object => ({ name: `db-quoin-imported-${role}` });
  assert.deepEqual((await shop.run(issuing)).spec().tls, {
    client: {
      mode: "Secret",
      secretRef: ref("server"),
      clientSecretRef: ref("operator"),
      extraHosts: ["db.example.com"],
    },
    peer: { mode: "Secret", secretRef: ref("peer") },
  });
  await shop.run(`${issuing} --secrets-only`);
  const [server, operator, peer] = ["server", "operator", "peer"].map((it) =>
    readCertificate(shop.value(it, "tls.crt")),
  );
  for (const host of ["db.example.com", "db-quoin-client.shop.svc"])
    assert.ok(server?.hosts.includes(host), host);
  assert.ok(peer?.hosts.includes("*.db-quoin-peer.shop.svc.cluster.local"));
  assert.deepEqual([operator?.commonName, peer?.commonName], ["root", "member"]);
  assert.ok(isIssuedBy(shop.value("peer", "tls.crt"), peerCa.cert));
});

test("a CA may have an RSA key, and any key id", async (t) => {
  const order =
    "req -x509 -config /dev/null -newkey rsa:2048 -nodes -subj /CN=ca -keyout - -addext basicConstraints=CA:TRUE -addext subjectKeyIdentifier=0102";
  const { stdout, error } = spawnSync("openssl", order.split(" "), { encoding: "utf8" });
  if (error) return t.skip("needs openssl");
  const [cert = ""] = splitBundle(stdout);
  const shop = withTls(mutual, {}, { cert, key: stdout });
  await shop.run(`${issuing} --secrets-only`);
  assert.ok(isIssuedBy(shop.value("server", "tls.crt"), cert));
});

test("an old certificate that works only with etcd is refused", needsOpenssl, async () => {
  const shop = withTls(mutual, {}, weakAuthority());
  assert.match((await shop.run(issuing)).errors, /\/client\/cert\.pem.*CN=weak.*1024 bits/s);
});

test("a CA whose certificates would work only with etcd is refused", needsOpenssl, async () => {
  const withoutKey = mutual.filter((it) => !it.startsWith("--key-file"));
  const shop = withTls(withoutKey, {}, weakAuthority());
  assert.match((await shop.run(issuing)).errors, /--ca-secret.*Secret client-ca.*1024 bits/s);
});

test("an old certificate that could not be tried is named", async () => {
  const { errors } = await withTls().run(issuing);
  assert.match(errors, /\/peer\/cert\.pem was not tried/);
  assert.doesNotMatch(errors, /\/client\/cert\.pem/);
});

test("cert-manager's issuer is taken from the old Secret", async () => {
  const shop = withTls(mutual, {
    "cert-manager.io/issuer-name": "own",
    "cert-manager.io/issuer-group": "",
  });
  assert.deepEqual((await shop.run(command)).spec().tls.peer, {
    mode: "CertManager",
    issuerRef: { name: "own" },
  });
});

test("a ClusterIssuer that the operator does not allow is refused before any change", async () => {
  const shop = withTls(mutual, {
    "cert-manager.io/issuer-name": "company",
    "cert-manager.io/issuer-kind": "ClusterIssuer",
  });
  shop.objects.push(operatorIn("quoin-system", "--untrusted-namespaces=true"));
  const before = structuredClone(shop.objects);
  const { code, errors } = await shop.run(`${command} --apply`);
  assert.deepEqual([code, shop.objects], [1, before]);
  assert.match(errors, /company.*untrustedNamespaces.allowedClusterIssuers/);
  const flags = ["--untrusted-namespaces=true", "--allowed-cluster-issuers=company"];
  shop.objects.splice(-1, 1, operatorIn("quoin-system", ...flags));
  await shop.run(`${command} --apply --timeout=1s`);
  assert.equal(shop.cluster.spec.tls?.client?.issuerRef?.name, "company");
});

test("TLS without client certificates needs --snapshot, which takes only the CA", async () => {
  const shop = withTls(mutual.filter((it) => !it.startsWith("--trusted")));
  assert.match((await shop.run(issuing)).errors, /or add --snapshot/);
  const { bootstrap } = (await shop.run(`${command} --snapshot`)).spec();
  assert.deepEqual(Object.keys(bootstrap.import), ["mode", "endpoints", "tlsSecretRef"]);
  await shop.run(`${command} --snapshot --secrets-only`);
  assert.deepEqual(
    [shop.value("source", "ca.crt"), shop.value("source", "tls.key")],
    [clientCa.cert, ""],
  );
});
