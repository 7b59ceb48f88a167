// The swap of three members whose certificates follow the recipes of Kubernetes' manual.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isInPath } from "../../../rigs/commands.ts";
import { etcd, Member, toolFolder } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { recipes } from "../../../rigs/tls/certificate-recipes.ts";
import { clientTls, writeMemberTls } from "../../../rigs/tls/certificates.ts";
import { until } from "../../../rigs/until.ts";
import { checkConversion, converting, look, needsEtcd, run, started } from "./rig.ts";

const hosts = ["127.0.0.1"];

for (const [tool, recipe] of Object.entries(recipes)) {
  const skip = needsEtcd.skip || (!isInPath(tool) && `needs ${tool}`);
  test(`three members change over with the certificates of ${tool}`, { skip }, async () => {
    await using stack = new AsyncDisposableStack();
    const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-convert-"))).path;
    const ca = recipe.authority();
    const clientPair = recipe.leaf(ca, hosts);
    const { certFile, keyFile, caFile } = writeMemberTls(folder, ca, clientPair);
    const login = [`--cert=${certFile}`, `--key=${keyFile}`, `--cacert=${caFile}`];
    const ports = await freePorts(6);
    const names = ["m0", "m1", "m2"];
    const members = names.map((name, i) => {
      mkdirSync(join(folder, name));
      const { flags } = writeMemberTls(join(folder, name), ca, recipe.leaf(ca, hosts));
      const member = new Member({
        program: etcd()!,
        name,
        folder,
        flags,
        tls: clientTls(ca, clientPair),
        initialCluster: names.map((it, at) => `${it}=https://127.0.0.1:${ports[at]}`).join(),
        peerPort: ports[i]!,
        clientPort: ports[3 + i]!,
      });
      return { member: stack.use(member), flags };
    });
    const put = (tools: string, { endpoint, name }: Member) =>
      until(`a write to ${name} by ${tools}`, async () => {
        await run(join(tools, "etcdctl"), `--endpoints=${endpoint}`, ...login, "put", name, tools);
        return true;
      });
    const realTools = toolFolder("etcd")!;
    await Promise.all(members.map(({ member }) => started(member)));

    for (const { member, flags } of members) {
      await put(launchers, member);
      const expected = await look(member);
      await member.stop();
      const check = await checkConversion(
        member,
        "--",
        ...flags,
        `--listen-peer-urls=${member.peerUrl}`,
        `--listen-client-urls=${member.endpoint}`,
        `--advertise-client-urls=${member.endpoint}`,
      );
      assert.equal(check.code, 0, check.output);
      assert.doesNotMatch(check.stdout, /not tried/);
      await started(member, converting);
      assert.deepEqual(await look(member), expected);
      await put(realTools, member);
    }
    for (const { member } of members) assert.doesNotMatch(member.log(), /x509:/);
  });
}
