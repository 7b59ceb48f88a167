import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../rigs/storage/backup-options.ts";

const save = [
  "save",
  "--endpoints=http://a:2379,http://b:2379",
  "--cluster=ns/c1",
  "--lineage=l1",
  "--backup=ns/b1",
  "--directory=/backup",
];
const restore = [
  "restore",
  "--directory=/backup",
  "--key=ns/c1/x.db",
  "--data-dir=/data/data/",
  "--name=m1",
  "--initial-cluster=m1=http://a:2380",
  "--initial-cluster-token=t",
  "--initial-advertise-peer-urls=http://a:2380",
];

const refused = (argv: readonly string[], message: RegExp): void => {
  assert.throws(() => parseOptions(argv, {}), { code: "InvalidConfig", message });
};

test("save: what the operator writes, and its defaults", () => {
  assert.deepEqual(parseOptions(save, { TMPDIR: "/somewhere" }), {
    kind: "save",
    destination: { kind: "directory", directory: "/backup" },
    endpoints: ["http://a:2379", "http://b:2379"],
    cluster: { namespace: "ns", name: "c1" },
    lineage: "l1",
    backup: "ns/b1",
    compression: "zstd",
    verify: "Checksum",
    scratchDir: "/somewhere",
    sweepAfterMs: 600_000,
  });
  const more = ["--schedule=ns/s1", "--keep-last=3", "--max-age=720h", "--keep-daily=7"];
  const parsed = parseOptions(
    [...save, ...more, "--verify=Restore", "--sweep-after=5m", "--cluster-id=ff"],
    { BACKUP_USER: "root", BACKUP_PASSWORD: "a b\n" },
  );
  assert.ok(parsed.kind === "save");
  assert.deepEqual(parsed.retention, { keepLast: 3, maxAgeMs: 720 * 3_600_000, keepDaily: 7 });
  assert.deepEqual([parsed.schedule, parsed.verify], ["ns/s1", "Restore"]);
  assert.deepEqual(parsed.user, { name: "root", password: "a b" });
  assert.throws(() => parseOptions(save, { BACKUP_USER: "root" }), /BACKUP_PASSWORD/);
  assert.deepEqual([parsed.sweepAfterMs, parsed.clusterId], [300_000, 255n]);
});

test("save: files for https endpoints", () => {
  const parsed = parseOptions([...save, "--cacert=/c", "--cert=/a", "--key=/b"], {});
  assert.ok(parsed.kind === "save");
  assert.deepEqual(parsed.tls, { caFile: "/c", certFile: "/a", keyFile: "/b" });
});

test("save: refusals name the flag", () => {
  refused(save.slice(0, -1), /destination/);
  refused([...save, "--endpoints="], /--endpoints/);
  refused([...save, "--compression=xz"], /--compression .*none, gzip, zstd/);
  refused([...save, "--cluster=c1"], /--cluster to <namespace>\/<name>/);
  refused([...save, "--keep-last=some"], /--keep-last/);
  refused([...save, "--max-age=1 week"], /--max-age/);
  refused([...save, "--cluster-id=0x1"], /--cluster-id/);
  refused([...save, "--cert=/a"], /--cert and --key together/);
  assert.throws(() => parseOptions([...save, "--what=ever"], {}), /unknown flag: --what/);
});

test("restore: a bump marks compacted; switches are taken with and without a value", () => {
  const parsed = parseOptions(
    [...restore, "--revision-bump=1000", "--mark-compacted", "--skip-hash-check=true"],
    {},
  );
  assert.deepEqual(parsed, {
    kind: "restore",
    destination: { kind: "directory", directory: "/backup" },
    source: "ns/c1/x.db",
    dataDir: "/data/data",
    name: "m1",
    initialCluster: "m1=http://a:2380",
    token: "t",
    peerUrls: ["http://a:2380"],
    revisionBump: 1000,
    skipHashCheck: true,
  });
  refused([...restore, "--bump-revision=0", "--mark-compacted"], /--bump-revision/);
  refused([...restore, "--checksum=md5:1"], /--checksum/);
  refused([...restore, "--key=../../etc/passwd"], /key/);
  const off = parseOptions([...restore, "--skip-hash-check=false"], {});
  assert.ok(off.kind === "restore" && !off.skipHashCheck);
});

test("S3 destinations, with a switch as the operator and as a person writes it", () => {
  const flags = ["delete", "--s3-bucket=b", "--key=a/b.db", "--lineage=l"];
  for (const [more, forcePathStyle] of [
    ["--s3-force-path-style", true],
    ["--s3-force-path-style=true", true],
    ["--s3-force-path-style=false", false],
  ] as const) {
    const parsed = parseOptions([...flags, more], {});
    assert.ok(parsed.kind !== "pull");
    assert.deepEqual(parsed.destination, { kind: "s3", bucket: "b", forcePathStyle });
  }
});

test("a flag about encryption never leads to plain text, and no message shows a private key", () => {
  refused([...save, "--encrypt-to="], /--encrypt-to is empty/);
  refused([...save, "--encrypt-to-file="], /--encrypt-to-file is empty/);
  refused([...save, "--identity-file=/k"], /encrypts nothing/);
  for (const flag of ["--encrypt-to=", "--identity-file=", ""]) {
    refused([...save, `${flag}AGE-SECRET-KEY-1ABC`], /^(?!.*ABC).*private key.*--identity-file/);
  }
});

test("a lock, a source and a second storage are checked", () => {
  refused([...save, "--lock-mode=Compliance"], /--lock-period .* it is not set/);
  refused([...save, "--lock-period=30m"], /--lock-period .* it is 30m/);
  refused([...restore, "--cluster=ns/c1"], /--key or --cluster, not both/);
  refused(["verify", "--directory=/a", "--key="], /set --key, or --cluster/);
  const copy = ["copy", "--directory=/a", "--cluster=ns/c1", "--lineage=l1", "--schedule=ns/s"];
  refused(copy, /second storage.*no destination/);
  refused([...copy, "--to-directory=/a"], /storages .*same/);
});

const archive = ["archive", ...save.slice(1).filter((arg) => !arg.startsWith("--backup"))];
const byCluster = restore.map((arg) => (arg.startsWith("--key") ? "--cluster=ns/c1" : arg));

test("archive: defaults, and the flags that it passes on to save", () => {
  const keys = ["--encrypt-to=age1a", "--encrypt-to=age1b"];
  const parsed = parseOptions([...archive, ...keys, "--interval", "1s"], {});
  assert.ok(parsed.kind === "archive");
  assert.deepEqual([parsed.intervalMs, parsed.windowMs], [1000, 168 * 3_600_000]);
  const base = parseOptions(["save", ...parsed.saveArgs, "--extra"], {
    BACKUP_ARCHIVE_WINDOW: "2h",
  });
  assert.ok(base.kind === "save");
  assert.deepEqual(
    [base.backup, base.isArchiverBase, base.windowMs],
    ["ns/c1-base", true, 7_200_000],
  );
  assert.deepEqual(base.keys?.recipients, ["age1a", "age1b"]);
  refused([...archive, "--interval=500ms"], /--interval to a duration from 1s to 1h; it is 500ms/);
  refused([...archive, "--window=5s"], /--window .*\b10s.* 5s/);
  assert.throws(() => parseOptions(save, { BACKUP_ARCHIVE_WINDOW: "7 days" }), /WINDOW.*"7 days"/);
});

test("a target is one time with a zone, one revision or one index", () => {
  const targetOf = (argv: readonly string[]): unknown => {
    const parsed = parseOptions(argv, {});
    assert.ok(parsed.kind === "restore" || parsed.kind === "newest");
    return parsed.target;
  };
  assert.equal(targetOf(byCluster), undefined);
  assert.deepEqual(targetOf([...byCluster, "--target-time=2026-12-26T00:05:00+01:00"]), {
    targetTime: "2026-12-25T23:05:00.000Z",
  });
  assert.deepEqual(targetOf([...restore, "--history=ab", "--target-index=7"]), {
    targetIndex: 7,
    history: "ab",
  });
  assert.deepEqual(targetOf(["newest", "--directory=/b", "--cluster=a/b", "--target-revision=3"]), {
    targetRevision: 3,
  });
  assert.deepEqual(targetOf([...byCluster, "--target-time=20261226T140500Z"]), {
    targetTime: "2026-12-26T14:05:00.000Z",
  });
  refused([...byCluster, "--target-time=2026-12-26T14:05:00"], /add a zone to --target-time/);
  refused(
    [...byCluster, "--target-time=2026-02-30T14:05:00Z"],
    /--target-time .*2026-12-26T14:05:00Z/,
  );
  refused([...byCluster, "--target-time=yesterday"], /--target-time .*2026-12-26T14:05:00Z/);
  refused([...byCluster, "--target-time="], /--target-time is empty/);
  refused([...byCluster, "--target-revision=0"], /1 or more/);
  refused([...byCluster, "--target-revision=2", "--target-index=2"], /not both/);
  refused([...byCluster, "--target-index=2"], /--target-index needs --history/);
  refused([...byCluster, "--history=../x"], /--history to an ID/);
  refused([...restore, "--target-revision=2"], /with --key needs --history/);
  refused([...restore, "--history=ab"], /needs a target/);
});

test("standby: takes a cluster and a promotion file, and no target", () => {
  const standby = ["standby", ...byCluster.slice(1), "--promote-file=/p"];
  const parsed = parseOptions(standby, {});
  assert.ok(parsed.kind === "standby");
  assert.deepEqual([parsed.promoteFile, parsed.intervalMs, parsed.name], ["/p", 10_000, "m1"]);
  refused(standby.slice(0, -1), /set --promote-file/);
  assert.throws(() => parseOptions([...standby, "--to=2"], {}), /unknown flag: --to/);
});

test("hand-over and reopen: an ID is a safe part of a key, and a standby's name is one word", () => {
  const reopen = ["reopen", "/backups", "--id=move-1"];
  const handOver = ["hand-over", ...reopen.slice(1), "--standby=dr/orders"];
  assert.partialDeepStrictEqual(parseOptions(handOver, {}), { id: "move-1", standby: "dr/orders" });
  assert.partialDeepStrictEqual(parseOptions(reopen, {}), { revisionBump: 1_000_000_000 });
  const consent = { BACKUP_FORCE_REOPEN: "true" };
  assert.partialDeepStrictEqual(parseOptions(reopen, consent), { force: true });
  assert.ok(!("force" in parseOptions([...reopen, "--if-voided"], consent)));
  refused([...reopen, "--force", "--if-voided"], /not both/);
  for (const id of ["../up", "a/b", "a b", "-a", "a".repeat(64)])
    refused([...reopen, `--id=${id}`], /set --id to at most 63/);
  refused(handOver.slice(0, -1), /set --standby/);
  refused([...handOver, "--standby=a b"], /without spaces/);
});

test("a bad prefix is refused by its flag", () => {
  const azure = ["--azure-storage-account=account", "--azure-container=backups"];
  const kinds = { s3: ["--s3-bucket=backups"], gcs: ["--gcs-bucket=backups"], azure };
  const faults = {
    "s3://backups/prod": "is a URL",
    "a//b": "has a double /",
    "a/..": "has a part",
  };
  for (const [kind, flags] of Object.entries(kinds)) {
    for (const [prefix, why] of Object.entries(faults)) {
      const message = new RegExp(`${why}.*; set --${kind}-prefix`);
      refused(["list", ...flags, `--${kind}-prefix=${prefix}`], message);
    }
  }
});

test("claim: a bad time of choice is refused, because the stored claim would count as damaged", () => {
  const claim = ["claim", "/backups", "--cluster=ns/a", "--other-side=ns/b", "--id=x", "--token=t"];
  const parsed = (value: string) => parseOptions(claim, { BACKUP_CLAIM_CHOSEN_AT: value });
  const chosenAt = "2026-12-26T14:05:00Z";
  assert.partialDeepStrictEqual(parsed(chosenAt), { chosenAt });
  assert.deepEqual(parsed(""), parseOptions(claim, {}));
  for (const value of ["yesterday", `${chosenAt}\n`, "2026-12-26T14:05:00"])
    assert.throws(() => parsed(value), { code: "InvalidConfig", message: /CHOSEN_AT to a time/ });
});
