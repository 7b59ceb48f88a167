// The v2 API over TLS, with a client certificate's common name as the user.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { launch, needsEtcd35, ours, realEtcdctl } from "./tools.ts";

test("a certificate names the v2 user, for both etcdctl", needsEtcd35, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-v2-tls-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("v2");
  const caFile = writeText(folder, "ca.crt", ca.cert);
  const pairFlags = (commonName: string): string[] => {
    const { certFile, keyFile } = writePair(folder, commonName, leaf(ca, { commonName }));
    return [`--cert-file=${certFile}`, `--key-file=${keyFile}`];
  };
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const { cert, key } = leaf(ca);
  await using member = new Member({
    program: quoin,
    name: "m",
    folder,
    clientPort,
    peerPort,
    initialCluster: `m=https://127.0.0.1:${peerPort}`,
    tls: { ca: Buffer.from(ca.cert), cert: Buffer.from(cert), key: Buffer.from(key) },
    flags: [
      "--enable-v2",
      "--peer-auto-tls",
      "--client-cert-auth",
      `--trusted-ca-file=${caFile}`,
      ...pairFlags("server"),
    ],
  });
  member.start();
  await member.ready();
  const run = async (file: string, name: string, line: string): Promise<string> => {
    const env = { ETCDCTL_API: "2", ETCDCTL_ENDPOINTS: member.endpoint, ETCDCTL_CA_FILE: caFile };
    const args = ["--timeout=2m", "--total-timeout=2m", ...pairFlags(name), ...line.split(" ")];
    const { stdout, stderr } = await launch(file, args, env).ended;
    return stdout + stderr;
  };
  for (const line of ["user add root:r", "role add guest", "auth enable"])
    await run(realEtcdctl, "root", line);
  const otherCa = writeText(folder, "other.crt", authority("other").cert);
  for (const file of [realEtcdctl, ours("etcdctl")]) {
    assert.equal(await run(file, "root", "set /k v"), "v\n");
    assert.match(await run(file, "stranger", "get /k"), /^Error: +110: /);
    assert.match(await run(file, "root", `--ca-file=${otherCa} get /k`), /unknown authority/);
  }
});
