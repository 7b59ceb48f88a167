// Members, the operator's client, and a backup to S3, all by IPv6 addresses and with TLS.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { mayMount } from "../../rigs/machine/may-mount.ts";
import { etcd, Member, quoin } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { S3Server } from "../../rigs/storage/s3-server.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import { createClock } from "../../src/io/index.ts";
import { ClientAdmin } from "../../src/operator/etcd/index.ts";
import { startJobWith, tempDir } from "../process/backup/backup-rig.ts";

const addresses = Object.values(networkInterfaces()).flat();
const skip = !addresses.some((it) => it?.address === "::1") && "this machine has no IPv6";

test("two members on ::1 answer the operator, and are backed up to S3 on ::1", {
  skip,
}, async (t) => {
  await using dir = await tempDir();
  const ca = authority("ca");
  const pair = leaf(ca, { hosts: ["::1", "member.test"] });
  const { certFile, keyFile, caFile, flags } = writeMemberTls(dir.path, ca, pair);
  const [clientA = 0, clientB = 0, peerA = 0, peerB = 0] = await freePorts(4);
  const common = {
    program: quoin,
    folder: dir.path,
    host: "[::1]",
    flags,
    initialCluster: `a=https://[::1]:${peerA},b=https://[::1]:${peerB}`,
    tls: clientTls(ca, pair),
  };
  await using a = new Member({ ...common, name: "a", clientPort: clientA, peerPort: peerA });
  await using b = new Member({ ...common, name: "b", clientPort: clientB, peerPort: peerB });
  for (const member of [a, b]) member.start();
  await Promise.all([a.ready(), b.ready()]);

  const admin = new ClientAdmin(createClock());
  t.after(() => admin.close());
  admin.secure(a.endpoint, { ...pair, ca: ca.cert, serverName: "member.test" });
  await until(
    "a status with the log's position",
    async () => (await admin.status(a.endpoint, t.signal)).log,
  );

  await using s3 = await S3Server.start({ host: "::1", tls: { certFile, keyFile, ca: ca.cert } });
  await s3.createBucket("backups");
  const job = await startJobWith(
    s3.env,
    ...["save", "--cluster=ns/c", "--lineage=l", "--backup=ns/b", `--scratch-dir=${dir.path}/s`],
    `--endpoints=${a.endpoint},${b.endpoint}`,
    ...[`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`],
    ...["--s3-bucket=backups", `--s3-endpoint=${s3.endpoint}`, `--s3-ca-file=${caFile}`],
  ).ended;
  assert.equal(job.report?.outcome, "Succeeded", job.log);
});

test("localhost means its IPv4 address to a listener, if it has both", {
  skip: skip || (!mayMount() && "this process cannot mount"),
}, async () => {
  await using dir = await tempDir();
  const hosts = join(dir.path, "hosts");
  writeFileSync(hosts, "::1 localhost\n127.0.0.1 localhost\n");
  const script = 'mount --bind "$0" /etc/hosts && exec "$@"';
  for (const { name, command } of [etcd() ?? assert.fail("etcd is not built"), quoin]) {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    await using member = new Member({
      program: { name, command: ["unshare", "--mount", "sh", "-c", script, hosts, ...command] },
      name,
      folder: dir.path,
      clientPort,
      peerPort,
      initialCluster: `${name}=http://127.0.0.1:${peerPort}`,
      flags: [
        `--listen-client-urls=http://localhost:${clientPort}`,
        `--listen-peer-urls=http://localhost:${peerPort}`,
      ],
    });
    member.start();
    await member.ready();
    for (const port of [clientPort, peerPort]) {
      assert.equal((await fetch(`http://127.0.0.1:${port}/version`)).status, 200, name);
    }
  }
});
