// Makes certificates with the real openssl and cfssl, by the two recipes of Kubernetes' manual
// (kubernetes.io/docs/tasks/administer-cluster/certificates). Go accepts them, and OpenSSL does not.

import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Authority, Issued } from "../../src/pki/index.ts";
import { isInPath } from "../commands.ts";
import { writeText } from "./certificates.ts";

export interface Recipe {
  authority(): Authority;
  /** A certificate for both a server and a client. */
  leaf(ca: Authority, hosts: readonly string[]): Issued;
}

const place = { C: "NL", ST: "Utrecht", L: "Utrecht", O: "Shop", OU: "Platform" };

/** Runs a script in a folder that has `files`. The script writes `new.pem` and `new-key.pem`. */
function issue(files: Readonly<Record<string, string>>, script: string): Issued {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-recipe-"));
  for (const [name, text] of Object.entries(files)) writeText(folder.path, name, text);
  execFileSync("bash", ["-eo", "pipefail", "-c", script], { cwd: folder.path, stdio: "pipe" });
  const read = (name: string): string => readFileSync(join(folder.path, name), "utf8");
  return { cert: read("new.pem"), key: read("new-key.pem") };
}

const filesOf = (ca: Authority) => ({ "ca.pem": ca.cert, "ca-key.pem": ca.key });

/** The leaf's key usage lacks digitalSignature. */
const openssl: Recipe = {
  authority: () =>
    issue(
      {},
      `openssl genrsa -out new-key.pem 2048
      openssl req -x509 -new -nodes -key new-key.pem -subj /CN=127.0.0.1 -days 10000 -out new.pem`,
    ),
  leaf(ca, hosts) {
    const subject = Object.entries(place).map(([field, value]) => `/${field}=${value}`);
    const extensions = [
      "authorityKeyIdentifier=keyid,issuer:always",
      "basicConstraints=CA:FALSE",
      "keyUsage=keyEncipherment,dataEncipherment",
      "extendedKeyUsage=serverAuth,clientAuth",
      `subjectAltName=${hosts.map((host) => `${isIP(host) ? "IP" : "DNS"}:${host}`).join()}`,
    ];
    return issue(
      { ...filesOf(ca), extensions: extensions.join("\n") },
      `openssl genrsa -out new-key.pem 2048
      openssl req -new -key new-key.pem -subj ${subject.join("")}/CN=127.0.0.1 |
        openssl x509 -req -CA ca.pem -CAkey ca-key.pem -CAcreateserial -days 10000 -extfile extensions -out new.pem`,
    );
  },
};

const request = { CN: "kubernetes", key: { algo: "rsa", size: 2048 }, names: [place] };

/** The leaf has its CA's subject, and so no authority key ID. */
const cfssl: Recipe = {
  authority: () =>
    issue(
      { request: JSON.stringify(request) },
      "cfssl gencert -initca request | cfssljson -bare new",
    ),
  leaf(ca, hosts) {
    const usages = ["signing", "key encipherment", "server auth", "client auth"];
    const config = JSON.stringify({ signing: { default: { usages, expiry: "8760h" } } });
    return issue(
      { ...filesOf(ca), config, request: JSON.stringify({ ...request, hosts }) },
      "cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=config request | cfssljson -bare new",
    );
  },
};

/** Any other certificate, by arguments of `openssl req`. Without `ca`, it is a self-signed CA. */
export function byOpenssl(args: string, ca?: Authority): Issued {
  const signer = ca
    ? "-CA ca.pem -CAkey ca-key.pem -addext subjectAltName=IP:127.0.0.1"
    : "-addext basicConstraints=critical,CA:TRUE";
  return issue(
    ca ? filesOf(ca) : {},
    `openssl req -x509 -config /dev/null -nodes -keyout new-key.pem -out new.pem ${signer} ${args}`,
  );
}

/** Go accepts its key, and Quoin does not. */
export const weakAuthority = (): Authority => byOpenssl("-newkey rsa:1024 -subj /CN=weak");

export const needsOpenssl = { skip: !isInPath("openssl") && "needs openssl" };

/** By the program that each needs. */
export const recipes = { openssl, cfssl };
