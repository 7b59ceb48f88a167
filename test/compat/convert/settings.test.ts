// The conversion of members that have TLS and passwords, or a configuration file.

import assert from "node:assert/strict";
import { appendFileSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { enableAuth, password } from "../../../rigs/load.ts";
import { etcd, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writeText,
} from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { Client } from "../../../src/client/index.ts";
import { converting, failedStart, look, needsEtcd, started, stateOf, used } from "./rig.ts";

test("three members with TLS and passwords change over one at a time", needsEtcd, async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-convert-"))).path;
  const ca = authority("ca");
  const root = leaf(ca, { commonName: "root" });
  const ports = await freePorts(6);
  const common = {
    program: etcd()!,
    folder,
    tls: clientTls(ca, root),
    initialCluster: [0, 1, 2].map((i) => `m${i}=https://127.0.0.1:${ports[i]}`).join(),
    flags: [...writeMemberTls(folder, ca, root).flags, "--bcrypt-cost=4"],
  };
  const members = [0, 1, 2].map((i) =>
    stack.use(
      new Member({ ...common, name: `m${i}`, peerPort: ports[i]!, clientPort: ports[3 + i]! }),
    ),
  );
  await Promise.all(members.map((member) => started(member)));
  await enableAuth(members[0]!);
  const tls = clientTls(ca, leaf(ca, { commonName: "stranger" }));
  for (const member of members) {
    using byCertificate = member.client();
    using stranger = member.client({ tls });
    const user = { name: "root", password };
    using byPassword = new Client({ endpoints: [member.endpoint], tls, user });
    await until("a write to etcd", () => byPassword.kv.put(member.name, "etcd"));
    const expected = await stateOf(byCertificate, member);
    await member.stop("SIGKILL");
    await started(member, converting);
    assert.deepEqual(await stateOf(byCertificate, member), expected);
    await until("a write to Quoin", () => byPassword.kv.put(member.name, "quoin"));
    await assert.rejects(stranger.kv.get(member.name), /permission denied/);
  }
});

test("with --config-file, the refusal names a setting that works", needsEtcd, async (t) => {
  const { member, expected } = await used(t, "etcd");
  const settings = `name: m1
data-dir: ${member.dataDir}
listen-client-urls: ${member.endpoint}
advertise-client-urls: ${member.endpoint}
listen-peer-urls: ${member.peerUrl}
`;
  const file = writeText(dirname(member.dataDir), "etcd.yaml", settings);
  const flags = [`--config-file=${file}`];
  const { log } = await failedStart(member, { ...converting, flags });
  appendFileSync(file, /With --config-file, write `(.*?)`/.exec(log)?.[1] ?? assert.fail(log));
  // etcd ignores the key, so it can be added beforehand.
  await started(member, { flags });
  await member.stop();
  await started(member, { program: quoin, flags });
  assert.deepEqual(await look(member), expected);
});
