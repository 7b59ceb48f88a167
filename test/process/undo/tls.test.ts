// An undo on three members with mutual TLS, of which one is lost.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { authority, clientTls, leaf, writeMemberTls } from "../../../rigs/tls/certificates.ts";

test("an undo and its printed command work with client certificates and a lost member", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-test-"));
  await using stack = new AsyncDisposableStack();
  const ca = authority("ca");
  const pair = leaf(ca);
  const { certFile, keyFile, caFile, flags } = writeMemberTls(folder.path, ca, pair);
  const ports = await freePorts(6);
  const initialCluster = [0, 1, 2].map((i) => `m${i}=https://127.0.0.1:${ports[3 + i]}`).join(",");
  const shared = { program: quoin, folder: folder.path, initialCluster, flags };
  const members = [0, 1, 2].map((i) => {
    const ends = { clientPort: ports[i] as number, peerPort: ports[3 + i] as number };
    return stack.use(new Member({ ...shared, ...ends, name: `m${i}`, tls: clientTls(ca, pair) }));
  });
  const [lost, kept] = members as [Member, Member];
  for (const member of members) member.start();
  for (const member of members) await member.ready();
  using client = kept.client();
  const good = (await client.kv.put("a/k", "1")).header?.revision;
  await client.kv.delete("a/k");
  await lost.stop();
  await kept.ready();

  const connection = [
    `--endpoints=${members.map(({ endpoint }) => endpoint).join(",")}`,
    ...[`--cacert=${caFile}`, `--cert=${certFile}`, `--key=${keyFile}`],
    ...["--dial-timeout=60s", "--command-timeout=60s"],
  ];
  const undo = [join(launchers, "quoin"), "undo", "--prefix=a/", `--to=${good}`, "--apply"];
  const { code, output } = await execute([...undo, ...connection]);
  assert.equal(code, 0, output);
  assert.equal(await client.kv.getText("a/k"), "1");

  const printed = /^ +(quoin undo .*)$/m.exec(output)?.[1];
  const back = await execute(["bash", "--norc", "-c", `"$0"/${printed}`, launchers]);
  assert.equal(back.code, 0, back.output);
  assert.equal(await client.kv.getText("a/k"), undefined);
});
