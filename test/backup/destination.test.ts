import assert from "node:assert/strict";
import { test } from "node:test";
import { destinationFrom, openDestination } from "../../src/backup/storage/destination.ts";
import { withStorageUrl } from "../../src/backup/storage/flags.ts";

const from = (flags: Record<string, string>) => destinationFrom(new Map(Object.entries(flags)));

test("destinationFrom() reads a folder with the name people know it by", () => {
  assert.deepEqual(from({ directory: "/backup/a", "directory-uri": "pvc://claim/a" }), {
    kind: "directory",
    directory: "/backup/a",
    uri: "pvc://claim/a",
  });
});

test("destinationFrom() reads every flag of a bucket and trims the prefix's slashes", () => {
  const flags = {
    "s3-bucket": "backups",
    "s3-prefix": "/etcd/prod/",
    "s3-endpoint": "https://s3.example.com:9000",
    "s3-region": "eu-central-1",
    "s3-force-path-style": "false",
    "s3-ca-file": "/ca/ca.crt",
  };
  assert.deepEqual(from(flags), {
    kind: "s3",
    bucket: "backups",
    prefix: "etcd/prod",
    endpoint: "https://s3.example.com:9000",
    region: "eu-central-1",
    forcePathStyle: false,
    caFile: "/ca/ca.crt",
  });
  assert.deepEqual(from({ "s3-bucket": "b", "s3-prefix": "/" }), { kind: "s3", bucket: "b" });
});

test("destinationFrom() refuses none, two, or halves, and says what to give", () => {
  const refused: [Record<string, string>, RegExp][] = [
    [{}, /no destination.* s3:/],
    [{ directory: "", "s3-bucket": "" }, /no destination/],
    [{ "s3-endpoint": "http://x" }, /no destination/],
    [{ directory: "/a", "s3-bucket": "b" }, /two destinations/],
    [{ directory: "a/b" }, /not an absolute path/],
    [{ "s3-bucket": "b", "s3-endpoint": "s3.example.com" }, /--s3-endpoint=s3\.example\.com .*URL/],
    [{ "s3-bucket": "b", "s3-endpoint": "ftp://s3.example.com" }, /--s3-endpoint=ftp:\S+ .*URL/],
    [{ "gcs-bucket": "bb", "gcs-endpoint": "https://bb.storage.googleapis.com" }, /names a bucket/],
    [{ "s3-bucket": "b", "s3-force-path-style": "maybe" }, /neither true nor false/],
    [{ "s3-bucket": "b--use1-az4--x-s3" }, /b--use1-az4--x-s3 names a directory bucket/],
  ];
  for (const [flags, message] of refused) {
    assert.throws(() => from(flags), { code: "InvalidConfig", message });
  }
});

test("destinationFrom() refuses an endpoint with a password and does not repeat it", () => {
  try {
    from({ "s3-bucket": "b", "s3-endpoint": "http://me:hunter2@s3" });
    assert.fail("it was taken");
  } catch (error) {
    assert.match(String(error), /--s3-endpoint .*credentials/);
    assert.doesNotMatch(String(error), /hunter2/);
  }
});

test("a location with a server in place of a bucket is refused with the right form", () => {
  const flagsOf = (url: string) => Object.fromEntries(withStorageUrl(new Map(), url));
  for (const [url, message] of [
    ["s3://minio:9000/bucket", /s3:\/\/BUCKET.* --s3-endpoint=https:\/\/minio:9000/],
    ["s3://[::1]:9000/bucket", /--s3-endpoint=https:\/\/\[::1\]:9000/],
    ["s3://192.0.2.1/bucket", /s3:\/\/BUCKET\/FOLDER.* --s3-endpoint=https:\/\/192\.0\.2\.1,/],
    ["gs://fake:4443/bucket", /gs:\/\/BUCKET.* --gcs-endpoint=https:\/\/fake:4443/],
    ["azure://c@azurite:10000/x", /CONTAINER@ACCOUNT.* --azure-endpoint=https:\/\/azurite:10000/],
    ["s3://bucket.s3.amazonaws.com/x", /write s3:\/\/BUCKET(?!.*endpoint)/],
    ["bucket.s3.amazonaws.com/x", /s3:\/\/BUCKET.* \.\//],
    ["storage.googleapis.com/bucket", /gs:\/\/BUCKET/],
  ] as const) {
    assert.throws(() => flagsOf(url), { code: "InvalidConfig", message });
  }
  // Ceph writes a tenant's bucket with a colon.
  for (const bucket of ["tenant:bucket", "backups.example.com"]) {
    assert.equal(flagsOf(`s3://${bucket}/x`)["s3-bucket"], bucket);
  }
  assert.match(flagsOf("./bucket.s3.amazonaws.com")["directory"] ?? "", /amazonaws\.com$/);
});

test("openDestination() refuses a CA file that is missing or holds no certificate", async () => {
  const open = (caFile: string) => openDestination({ kind: "s3", bucket: "b", caFile });
  await assert.rejects(open("/nowhere/ca.crt"), { code: "InvalidConfig", message: /ca\.crt/ });
  await assert.rejects(open(import.meta.filename), { message: /\bPEM\b/ });
});
