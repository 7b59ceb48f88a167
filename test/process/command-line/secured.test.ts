// The short commands against a member with TLS and authentication, with etcdctl's variables.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Site } from "../undo/rig.ts";
import { backupsOf, Daemon } from "./rig.ts";

test("save, archive and restore need only a URL beside etcdctl's TLS files and password", async () => {
  await using site = await Site.start(quoin);
  await site.put({ a: "1" });
  await site.run("etcdctl user add root:secret");
  await site.run("etcdctl auth enable");
  await site.member.stop();
  const ca = authority("ca");
  const caFile = writeText(site.folder, "ca.crt", ca.cert);
  const { certFile, keyFile } = writePair(site.folder, "pair", leaf(ca, { commonName: "nobody" }));
  const url = site.member.endpoint.replace("http:", "https:");
  site.member.start({
    flags: [
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, "--client-cert-auth"],
      ...[`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${caFile}`],
    ],
  });
  const tls = `ETCDCTL_CACERT=${caFile} ETCDCTL_CERT=${certFile} ETCDCTL_KEY=${keyFile}`;
  const login = (password: string): string =>
    `env ETCDCTL_ENDPOINTS=${url} ${tls} ETCDCTL_USER=root:${password}`;
  const root = login("secret");
  const serves = async () => (await site.spawn(`${root} etcdctl get a`).ended).code === 0;
  await until("the member to serve", serves, 120);

  const denied = await site.spawn(`${login("wrong")} quoin backup save backups`).ended;
  assert.equal(JSON.parse(denied.stdout).reason, "AccessDenied");
  const saved = await site.run(`${root} quoin backup save backups`);
  assert.doesNotMatch(saved.stdout + saved.stderr, /secret|"warn"/);
  const archiver = new Daemon(site, `${root} quoin backup archive backups --interval=1s`);
  await archiver.archived();
  await site.run(`${root} etcdctl put a 2`);
  await archiver.archived();
  assert.equal(await archiver.stop(), 0);
  const { lineage } = JSON.parse(saved.stdout).manifest;
  assert.deepEqual(
    (await backupsOf(site)).map((it) => it.lineage),
    [lineage, lineage],
  );
  assert.match(
    (await site.run("quoin backup restore backups --data-dir=new")).stdout,
    /revision 3\b/,
  );
});
