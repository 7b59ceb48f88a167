// Client libraries of the v2 API must get from Quoin what they get from etcd 3.5.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { quoin, toolFolder } from "../../../rigs/members/member.ts";
import { etcd35, launch, needsEtcd35, startCluster } from "./tools.ts";

/** Debian's own Python, which sees the package python3-etcd that the test run installs. */
const python = "/usr/bin/python3";
const lacksPythonEtcd = spawnSync(python, ["-c", "import etcd"]).status !== 0;

async function compare(t: TestContext, file: string, argsFor: (url: URL) => string[]) {
  const [expected, actual] = await Promise.all(
    [etcd35, quoin].map(async (program) => {
      const [member] = await startCluster(t, program);
      const { code, stdout, stderr } = await launch(file, argsFor(new URL(member.endpoint))).ended;
      assert.equal(code, 0, `against ${program.name}:\n${stdout}${stderr}`);
      return stdout;
    }),
  );
  assert.match(expected ?? "", /guarded/, "the client reached its last step");
  assert.equal(actual, expected);
}

test("go.etcd.io/etcd/client/v2", needsEtcd35, (t) =>
  compare(t, `${toolFolder("clientv2")}/clientv2`, (url) => [url.origin]),
);

test("python-etcd", lacksPythonEtcd ? { skip: "needs python3-etcd" } : needsEtcd35, (t) =>
  compare(t, python, (url) => [join(import.meta.dirname, "python-client.py"), url.port]),
);
