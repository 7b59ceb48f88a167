// The short command lines of `quoin backup`: a URL, defaults, and --to.

import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import { parseOptions } from "../../rigs/storage/backup-options.ts";
import type { JobOptions, PullOptions } from "../../src/backup/options.ts";

function parsed<Kind extends JobOptions["kind"]>(
  kind: Kind,
  line: string,
  env: NodeJS.ProcessEnv = {},
): Extract<JobOptions, { kind: Kind }> {
  return parseOptions([kind, ...line.split(" ").filter(Boolean)], env) as never;
}

const refused = (kind: JobOptions["kind"], line: string, message: RegExp): void =>
  assert.throws(() => parsed(kind, line), { code: "InvalidConfig", message });

test("a URL names the same storage as the operator's flags", () => {
  for (const [url, flags] of [
    ["s3://bucket/a/b/ --s3-region=r", "--s3-bucket=bucket --s3-prefix=a/b --s3-region=r"],
    ["--s3-force-path-style s3://bucket", "--s3-bucket=bucket --s3-force-path-style=true"],
    [
      "--gcs-gke-environment gs://bucket/a",
      "--gcs-bucket=bucket --gcs-prefix=a --gcs-gke-environment true",
    ],
    [
      "azure://box@account/a=b",
      "--azure-container=box --azure-storage-account=account --azure-prefix=a=b",
    ],
    ["--storage=file:///mnt/b", "--directory=/mnt/b"],
    ["./a:b/", `--directory=${resolve("a:b")}`],
  ] as const) {
    assert.deepEqual(parsed("list", url), parsed("list", flags), url);
  }
  const { destination, to } = parsed(
    "copy",
    "/a s3://b/c --to-s3-region=r --cluster=a/b --lineage=l --schedule=a/s",
  );
  assert.deepEqual(destination, { kind: "directory", directory: "/a" });
  assert.deepEqual(to, { kind: "s3", bucket: "b", prefix: "c", region: "r" });
});

test("the variable names a storage only if the command line names none", () => {
  const env = { QUOIN_STORAGE: "s3://bucket" };
  assert.equal(parsed("list", "--s3-region=r", env).destination.kind, "s3");
  assert.equal(parsed("list", "/a", env).destination.kind, "directory");
  assert.equal(parsed("list", "--directory=/a", env).destination.kind, "directory");
  assert.throws(() => parsed("list", "--directory=", env), /no destination/);
  assert.throws(() => parseOptions(["list", ""], env), /URL is empty/);
});

test("a mistyped URL does not become a folder, and its secrets are not shown", () => {
  refused("save", "s3:/bucket", /"s3:\/bucket" is no storage/);
  refused("save", "gcs://bucket", /gcs:..bucket.* s3:.*gs:/);
  refused("save", "https://s3.example.com/bucket", /--s3-endpoint/);
  refused("save", "pvc://claim", /only a pod/);
  refused("save", "s3://id:hunter2@bucket", /^(?!.*hunter2).*password/);
  refused("save", "azure://box@account/a?sig=hunter2", /^(?!.*hunter2).*query/);
  refused("save", "/a --s3-bucket=b", /URL .*--s3-bucket/);
  refused("save", "/a /b", /remove "\/b"/);
});

test("save connects as etcdctl does, however the storage is named", () => {
  const env = { ETCDCTL_ENDPOINTS: "a:1,b:1", ETCDCTL_CACERT: "/ca", ETCDCTL_USER: "root:p:w" };
  assert.deepEqual(parsed("save", "/a").endpoints, ["127.0.0.1:2379"]);
  const { endpoints, tls, user, saveArgs } = parsed("archive", "/a", env);
  assert.deepEqual([endpoints, tls], [["a:1", "b:1"], { caFile: "/ca" }]);
  assert.deepEqual(user, { name: "root", password: "p:w" });
  assert.deepEqual(parsed("save", saveArgs.join(" ")).tls, tls);
  assert.deepEqual(parsed("save", "/a --endpoints=c:1", env).tls, tls);
  const own = parsed("save", "--directory=/a --endpoints=c:1", env);
  assert.deepEqual([own.endpoints, own.tls, own.user], [["c:1"], tls, user]);
});

test("durations take weeks, and an empty name gets no default", () => {
  assert.deepEqual(parsed("save", "/a --max-age=2w").retention, { maxAgeMs: 14 * 86_400_000 });
  refused("save", "/a --lineage=", /set --lineage/);
  refused("save", "/a --cluster=", /set --cluster/);
});

const three = "--initial-cluster=a=http://a:1,b=http://b:1,b=http://b:2";

test("one member needs only its folder, and gets a new token and a bump", () => {
  const o = parsed("restore", "/a --data-dir=d");
  const again = parsed("restore", "/a --data-dir=d");
  assert.deepEqual(
    [o.dataDir, o.initialCluster, o.revisionBump, o.lacksCluster],
    [resolve("d"), "default=http://localhost:2380", 1e9, true],
  );
  assert.notEqual(o.token, again.token);
  const given = `--data-dir=/d ${three} --initial-cluster-token=t --name=b`;
  assert.deepEqual(parsed("restore", `/a ${given}`).peerUrls, ["http://b:1", "http://b:2"]);
  assert.equal(parsed("restore", `/a ${given}`).revisionBump, 1e9);
  assert.equal(parsed("restore", `--directory=/a ${given}`).revisionBump, 1e9);
  assert.equal((parseOptions(["pull", ...given.split(" ")], {}) as PullOptions).revisionBump, 1e9);
  assert.equal(parsed("restore", `/a ${given} --revision-bump=0`).revisionBump, 0);
  refused("restore", `/a --data-dir=/d ${three} --name=b`, /--initial-cluster-token/);
  refused("restore", `/a --data-dir=/d ${three} --initial-cluster-token=t`, /set --name/);
  refused("restore", "/a --data-dir=/d --key= --schedule=a/b", /set --key, or --cluster/);
});

test("--to takes a revision, a time or a duration. Several members need an absolute one", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.parse("2026-12-28T14:05:00Z") });
  const env = { TZ: "Asia/Tokyo" };
  const targetOf = (to: string): unknown => parsed("restore", `/a --data-dir=d ${to}`, env).target;
  const then = { targetTime: "2026-12-26T14:05:00.000Z" };
  assert.deepEqual(targetOf("--to=57"), { targetRevision: 57 });
  assert.deepEqual(targetOf("--to 2d"), then);
  assert.deepEqual(targetOf("--to=2026-12-26T23:05"), then);
  const several = `${three} --initial-cluster-token=t --name=a`;
  assert.deepEqual(targetOf(`${several} --to=2026-12-26T14:05:00Z`), then);
  for (const to of ["2d", "2026-12-26T23:05"])
    assert.throws(
      () => targetOf(`${several} --to=${to}`),
      /Give all members --to=2026-12-26T14:05:00Z/,
    );
  assert.throws(() => targetOf("--to="), /--to is empty/);
  assert.throws(() => targetOf("--to=0"), /1 or more/);
  assert.throws(() => targetOf("--to=2d --target-revision=2"), /not both/);
  assert.throws(() => targetOf("--to --dry-run"), /needs an argument: --to/);
});

test("a backup's own URL names its storage and its key", () => {
  const key = "default/etcd/20261226T140500Z-0a1b2c3d.db.zst";
  const { destination, source } = parsed("restore", `s3://bucket/${key} --data-dir=d`);
  assert.deepEqual([destination, source], [{ kind: "s3", bucket: "bucket" }, key]);
  assert.equal(parsed("delete", `file:///a/${key} --lineage=l`).key, key);
});
