// top and cap without authentication, in a cluster that has a member of etcd.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, etcd, type Member, quoin } from "../../../rigs/members/member.ts";
import { runQuoin, topOf, wholeSpan } from "./rig.ts";

const program = etcd();

test("etcd is named and passed over, and the help's examples work", {
  skip: !program && "needs Go",
}, async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-test-"))).path;
  const members = await createMembers(quoin, folder, 2);
  const [own, other] = members.map((it) => stack.use(it)) as [Member, Member];
  own.start();
  other.start({ program: program! });
  for (const member of members) await member.ready();

  const env = { ETCDCTL_ENDPOINTS: other.endpoint };
  const result = await runQuoin(`top ${wholeSpan} -o json`, env);
  const { rows, answered, missing } = topOf(result);
  assert.deepEqual([rows[0].host, answered, missing], ["127.0.0.1", "m1", "m2"]);
  assert.match(result.output, /^Missing m2: .*etcd$/m);
  assert.match((await runQuoin("cap list", env, 1)).output, /no caps.* etcd/);

  const both = { ETCDCTL_ENDPOINTS: `${other.endpoint},${own.endpoint}` };
  const { output } = await runQuoin("cap set system:kube-apiserver --requests=5", both);
  assert.match(output, /Warning: authentication is off/);
  for (const command of ["top", "cap set", "cap list", "cap remove"]) {
    const { stdout } = await runQuoin(`${command} --help`, {});
    const examples = stdout.match(/(?<=^ {2}# .*\n {2}quoin ).*/gm) ?? [];
    assert.ok([2, 3, 4].includes(examples.length), stdout);
    for (const example of examples) await runQuoin(example, both);
  }
});
