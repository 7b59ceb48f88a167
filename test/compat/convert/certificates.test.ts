// The trial of a member's certificates: before a conversion, in its check, at a start and at a reload.

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import { Page, Shell } from "../../../rigs/manual-page.ts";
import { type Member, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { needsOpenssl, weakAuthority } from "../../../rigs/tls/certificate-recipes.ts";
import {
  authority,
  leaf,
  revocationList,
  writeMemberTls,
  writeText,
} from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import type { Authority } from "../../../src/pki/index.ts";
import {
  checkConversion,
  converting,
  failedStart,
  filesIn,
  look,
  membersOf,
  needsEtcd,
  started,
  used,
} from "./rig.ts";

const needs = { skip: needsEtcd.skip || needsOpenssl.skip };

/** The flags that add a listener with TLS on one side, and a read through it by etcd's own client. */
async function withTls(member: Member, side: "client" | "peer", ca: Authority, pair = leaf(ca)) {
  const files = writeMemberTls(dirname(member.dataDir), ca, pair);
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    ...files.flags,
    `--listen-${side}-urls=${url},${side === "peer" ? member.peerUrl : member.endpoint}`,
    `--advertise-client-urls=${member.endpoint}`,
  ];
  const login = [`--cert=${files.certFile}`, `--key=${files.keyFile}`, `--cacert=${files.caFile}`];
  const read = () =>
    execute([join(toolFolder("etcd")!, "etcdctl"), `--endpoints=${url}`, ...login, "get", "a"]);
  return { ...files, url, flags, read };
}

const warnsOf = (member: Member, cause: string) =>
  until(`a warning about ${cause}`, () =>
    new RegExp(`a certificate failed its trial handshake.*member\\.crt.*${cause}`).test(
      member.log(),
    ),
  );

test("a CA that works only with etcd leaves the folder to etcd", needs, async (t) => {
  const { member } = await used(t, "etcd");
  const before = filesIn(member.dataDir);
  const ca = weakAuthority();
  for (const side of ["client", "peer"] as const) {
    const { flags } = await withTls(member, side, ca);
    const cause = new RegExp(`member\\.crt .* ${side} port.*CN=weak.*1024 bits`);
    const check = await checkConversion(member, "--", ...flags);
    assert.match(check.output, cause);
    const { code, log } = await failedStart(member, { ...converting, flags });
    assert.match(log, cause);
    assert.deepEqual([check.code, code], [1, 80]);
  }
  assert.deepEqual(filesIn(member.dataDir), before);
  const { flags, read } = await withTls(member, "client", ca);
  await started(member, { flags });
  await until("etcd to serve with these files", async () => (await read()).code === 0);
});

test("the check finds the files as a member does, or says that it has none", needs, async (t) => {
  const { member } = await used(t, "etcd");
  const before = filesIn(member.dataDir);
  const { certFile, keyFile, caFile, url, flags } = await withTls(member, "peer", weakAuthority());
  const check = async (...args: string[]) => (await checkConversion(member, ...args)).output;
  const settings = JSON.stringify({
    "listen-peer-urls": url,
    "peer-transport-security": {
      "cert-file": certFile,
      "key-file": keyFile,
      "trusted-ca-file": caFile,
    },
  });
  const file = writeText(dirname(member.dataDir), "etcd.yaml", settings);
  assert.match(await check("--", `--config-file=${file}`), /1024 bits/);
  assert.match(await check(), /"converts":true.*not tried/);
  const unused = flags.filter((flag) => !flag.includes(url));
  assert.match(await check("--", ...unused), /"converts":true.*not tried.*--listen-peer-urls/);
  assert.match(
    await check(
      "--",
      "--peer-auto-tls",
      `--listen-peer-urls=${url}`,
      `--data-dir=${member.dataDir}`,
    ),
    /"converts":true/,
  );
  assert.match(await check("--", "--cret-file=a"), /would not start.*cret-file/);
  assert.match(await check("--", ...flags, "--peer-key-file=/none"), /\/none: no such file/);
  assert.deepEqual(filesIn(member.dataDir), before);
});

test("a certificate that fails with etcd too does not stop a conversion", needs, async (t) => {
  const { member } = await used(t, "etcd");
  const ca = authority("ca");
  const { flags } = await withTls(member, "peer", ca, leaf(ca, { expired: true }));
  assert.match((await checkConversion(member, "--", ...flags)).stdout, /"converts":true.*expired/);
  await started(member, { ...converting, flags });
  await warnsOf(member, "expired");
});

test(
  "the check names what would lock out clients, and files that it cannot load",
  needs,
  async (t) => {
    const { member } = await used(t, "etcd");
    const folder = dirname(member.dataDir);
    const ca = authority("ca");
    const { url, certFile, keyFile } = await withTls(member, "client", ca);
    const checkWith = async (security: object): Promise<string> => {
      const config = {
        "listen-client-urls": url,
        "advertise-client-urls": url,
        "client-transport-security": { ...security, "allowed-cns": ["misspelt"] },
        "trusted-ca-file": writeText(folder, "two.crt", ca.cert + weakAuthority().cert),
      };
      const file = writeText(folder, "etcd.json", JSON.stringify(config));
      return (await checkConversion(member, "--", `--config-file=${file}`)).output;
    };
    const report = await checkWith({ "cert-file": certFile, "key-file": keyFile });
    assert.match(report, /"converts":true.*two\.crt.*CN=weak.*1024 bits/);
    assert.match(report, /allowed-cns\. Quoin does not read/);
    assert.match(report, /trusted-ca-file\. etcd ignores/);
    const swapped = await checkWith({ "cert-file": keyFile, "key-file": certFile });
    assert.match(swapped, /client port.*member\.key.*failed to find any PEM data/);
  },
);

test("the check names a revocation file that only etcd can read", needs, async (t) => {
  const { member } = await used(t, "etcd");
  const ca = authority("ca");
  const { flags, read } = await withTls(member, "client", ca);
  const list = revocationList(ca, []);
  const write = (...lists: Buffer[]) =>
    writeText(dirname(member.dataDir), "revoked.crl", Buffer.concat(lists));
  flags.push(`--client-crl-file=${write(list, list.subarray(0, 9))}`);
  await started(member, { flags });
  await until("etcd to serve with this file", async () => (await read()).code === 0);

  const check = async () => (await checkConversion(member, "--", ...flags)).stdout;
  assert.match(await check(), /"converts":true.*revoked\.crl.*every certificate.*list 2/);
  write(list, list);
  assert.match(await check(), /^(?!.*revoked\.crl).*"converts":true/);
});

test("a start and a reload log the cause, and the member runs on", needs, async (t) => {
  const [member] = await membersOf(t, quoin, 1);
  const { flags, read } = await withTls(member, "client", weakAuthority());
  await started(member, { flags });
  await warnsOf(member, "1024 bits");
  const ca = authority("ca");
  writeMemberTls(dirname(member.dataDir), ca, leaf(ca, { expired: true }));
  await read();
  await warnsOf(member, "expired");
  await look(member);
});

test("a member that finds no leader logs the cause too", needs, async (t) => {
  const [member] = await membersOf(t, quoin, 3);
  const { flags } = await withTls(member, "peer", weakAuthority());
  member.start({ flags });
  await warnsOf(member, "1024 bits");
});

test("the rehearsal of the manual serves etcd's own client", needs, async () => {
  using shell = new Shell({ PATH: `${toolFolder("etcd")}:${launchers}:${process.env["PATH"]}` });
  const ca = authority("ca");
  const { certFile, keyFile, caFile } = writeMemberTls(shell.folder, ca, leaf(ca));
  const [port, peerPort] = await freePorts(2);
  await shell.run(`export ADDRESS=127.0.0.1:${port} PEER_PORT=${peerPort}
    export {,CLIENT_}CERT=${certFile} {,CLIENT_}KEY=${keyFile} {,CLIENT_}CA=${caFile}`);
  const page = new Page("docs/swap-the-binary.md");
  const output = await shell.run(page.commands("Rehearse with your clients"));
  assert.match(output, /^OK$/m);
  assert.doesNotMatch(output, /trial handshake/);
});
