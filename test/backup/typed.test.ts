// Values as unset variables, env files and other locales leave them.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { Agent } from "node:http";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { parseOptions } from "../../rigs/storage/backup-options.ts";
import { readKeys } from "../../src/backup/encryption/key-files.ts";
import { codeOf } from "../../src/backup/errors.ts";
import { backupCommands } from "../../src/backup/flags/commands.ts";
import { azureAccess } from "../../src/backup/storage/azure/credentials.ts";
import { googleClient } from "../../src/backup/storage/gcs/credentials.ts";
import { staticCredentials } from "../../src/backup/storage/s3/credentials.ts";
import { destinationOf } from "../../src/plugin/backups/storage.ts";

const parsed = (line: string, ...more: string[]) => parseOptions([...line.split(" "), ...more], {});
const warned = (line: string, ...more: string[]) => parsed(line, ...more).warnings?.join(" ") ?? "";
const refused = (line: string, word: string, message: RegExp): void =>
  assert.throws(() => parsed(line, word), { code: "InvalidConfig", message }, word);

const lines = {
  save: "save s3://b",
  archive: "archive s3://b",
  list: "list s3://b",
  restore: "restore s3://b --data-dir=/d",
  standby: "standby s3://b --data-dir=/d --promote-file=/p",
  "hand-over": "hand-over s3://b --id=i --standby=s",
  reopen: "reopen s3://b --id=i",
  newest: "newest s3://b",
  verify: "verify s3://b",
  copy: "copy s3://b s3://c --cluster=a/b --lineage=l --schedule=a/s",
  delete: "delete s3://b --key=k --lineage=l",
  pull: "pull --data-dir=/d",
  claim: "claim s3://b --cluster=ns/a --other-side=ns/b --id=x --token=t",
} satisfies Record<keyof typeof backupCommands, string>;

test("no empty flag of any command passes in silence, except those of other storages", () => {
  for (const [command, { flags }] of Object.entries(backupCommands)) {
    const line = lines[command as keyof typeof lines];
    assert.equal(warned(line), "");
    for (const { name, type } of flags) {
      if (type === "bool" || /gcs|azure|directory/.test(name)) continue;
      let warning: string;
      try {
        warning = warned(line, `--${name}=`);
      } catch (error) {
        assert.equal(codeOf(error), "InvalidConfig");
        continue;
      }
      assert.match(warning, new RegExp(`--${name} is empty`), line);
    }
  }
  assert.equal(warned("save /a --s3-endpoint= --gcs-endpoint="), "");
});

test("an empty protection, check or server is refused", () => {
  for (const [line, names] of [
    [lines.archive, "lock-period lock-mode s3-kms-key-id s3-endpoint cluster-id window"],
    [`${lines.restore} --cluster=a/b`, "checksum key lineage schedule bump-revision history"],
    [lines.copy, "to-s3-endpoint lock-period"],
  ] as const) {
    for (const name of names.split(" "))
      refused(line, `--${name}=`, new RegExp(`${name} is empty`));
  }
  assert.throws(() => destinationOf("gs://bucket", { "gcs-endpoint": "" }), /endpoint is empty/);
  assert.match(warned("save /a --cacert= --cert= --key="), /--key is empty.*default/);
});

test("an empty rule stops all deletions, also those of the archiver's bases", () => {
  for (const empty of ["--keep-last=", "--max-age=\r", "--schedule="]) {
    const archive = parsed("archive /a --keep-daily=7", empty);
    assert.ok(archive.kind === "archive" && archive.deletesNothing);
    const base = parsed("save", ...archive.saveArgs, "--schedule=a/found");
    assert.ok(base.kind === "save" && base.deletesNothing);
  }
});

test("an age or a window that may mean months stops all deletions, and says why", () => {
  for (const line of [lines.save, lines.archive, lines.copy]) {
    for (const age of ["1m", "1.5m", "24m"]) {
      assert.partialDeepStrictEqual(parsed(line, `--max-age=${age}`), { deletesNothing: true });
      assert.match(warned(line, `--max-age=${age}`), /--max-age.*minutes.*deletes nothing/);
    }
    for (const age of ["6m0s", "25m", "186d"])
      assert.ok(!("deletesNothing" in parsed(line, `--max-age=${age}`)), age);
  }
  const variable = { BACKUP_ARCHIVE_WINDOW: "6m" };
  assert.partialDeepStrictEqual(parseOptions(["save", "/a"], variable), { deletesNothing: true });
  assert.ok(!("deletesNothing" in parseOptions(["archive", "/a", "--window=9d"], variable)));
  for (const archive of [
    parsed("archive /a --window=6m"),
    parseOptions(["archive", "/a"], variable),
  ]) {
    assert.ok(archive.kind === "archive" && archive.deletesNothing);
    assert.match(String(archive.warnings), /186d.*deletes nothing/);
    assert.equal(archive.windowMs, 7 * 86_400_000);
    assert.partialDeepStrictEqual(parsed("save", ...archive.saveArgs), { deletesNothing: true });
  }
});

test("a garbled storage, folder or name is refused by its cause", () => {
  for (const [text, cause] of Object.entries({
    "~/b": /~ that/,
    "$HOME/b": /variable/,
    "/b/$(date +%F)": /command/,
    "%APPDATA%/b": /variable/,
    "/b/{{ name }}": /variable/,
    '"/b"': /quotes/,
    "'/b'": /quotes/,
    "„/b“": /quotes/,
    "/b\r": /carriage return/,
    "\ufeff/b": /invisible/,
    "/b\u00a0": /blank/,
    "/b # nightly": /comment/,
    "/my\\ b": /backslash/,
    "/b\udcfc": /UTF-8/,
    "–keep-last": /dash/,
  })) {
    assert.throws(() => parseOptions(["save"], { QUOIN_STORAGE: text }), cause);
    refused("save", `--directory=${text}`, cause);
    refused("save /a", `--lineage=${text}`, cause);
    refused("restore /a", `--data-dir=${text}`, cause);
  }
  refused("save", "s3://b/$STAGE", /variable.*--s3-prefix/);
  refused("save", '"s3://b"', /quotes/);
  refused("save", '"s3://id:hunter2@b"', /^(?!.*hunter2).*password/);
  for (const url of ["file:///my%20b", "gs://bb/my%20b"]) refused("save", url, /not decoded/);
});

test("unusual names keep their meaning, and so does a garbled one that may hold backups", () => {
  for (const path of ["/my b/Köln", "/c$/b~", "/it's #1", "/100%25", "/users'", "/备份"])
    assert.equal(warned("save", path), "");
  using folder = mkdtempDisposableSync(`${tmpdir()}/quoin-typed-`);
  mkdirSync(`${folder.path}/$A`);
  assert.equal(warned("save", `${folder.path}/$A/new`), "");
  refused("save", `${folder.path}/$A/$B`, /variable/);
  assert.equal(warned(lines.restore, "--lineage=l\r"), "");
  assert.deepEqual(parsed("list S3://b/Prod"), parsed("list s3://b/Prod"));
  assert.deepEqual(parsed("list FILE:///A"), parsed("list /A"));
});

test("the operator's flags take whatever a resource can hold", () => {
  for (const [line, wanted] of Object.entries({
    "save --directory=/backup/$A --directory-uri=pvc://c/$A": {
      destination: { directory: "/backup/$A" },
    },
    "verify --s3-bucket=b --s3-prefix=~/$(A) --key=a%20$B": {
      destination: { prefix: "~/$(A)" },
      source: "a%20$B",
    },
    "save --s3-bucket=b --max-age=1.500h --keep-last=0": { retention: { maxAgeMs: 5_400_000 } },
    "save --s3-bucket=b --max-age=6m": { deletesNothing: true },
  }))
    assert.partialDeepStrictEqual(parsed(line), wanted);
});

test("months and the numbers of other locales are refused", () => {
  for (const age of ["6M", "6mo", "6 months", "1y"])
    refused("save /a", `--max-age=${age}`, /--max-age.*such as.*30d/);
  assert.match(warned("save /a --max-age=6m"), /minutes.*186d.*6m0s/);
  for (const age of ["6m0s", "90m", "1.5d", "0.125d"])
    assert.equal(warned(`save /a --max-age=${age}`), "");
  refused("save /a", "--max-age=1.095d", /thousands/);
  refused("save /a", "--max-age=1,5d", /--max-age.*"1,5d"/);
  refused("save /a", "--keep-last=７", /--keep-last.*whole number/);
  refused("save /a", "--keep-last=7\r", /--keep-last.*"7\\r"/);
});

test("a garbled key is refused by its cause, and is not shown", async () => {
  const aws = (secret: string) =>
    staticCredentials({ AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: secret });
  assert.throws(() => aws(`"${"x".repeat(40)}"`), /^(?!.*xxx).*SECRET_ACCESS_KEY has quotes/);
  assert.equal(aws('"pa$s"')?.secretAccessKey, '"pa$s"');

  const azure = (env: NodeJS.ProcessEnv) =>
    azureAccess({ kind: "azure", storageAccount: "a", container: "c" }, env, () => new Agent());
  await assert.rejects(azure({ AZURE_STORAGE_SAS_TOKEN: '"sv=1&sig=x"' }), /quotes/);
  await assert.rejects(azure({ AZURE_STORAGE_SAS_TOKEN: "sv=1&amp;sig=x" }), /&amp; in/);
  await assert.rejects(azure({ AZURE_STORAGE_KEY: "$KEY" }), /variable/);
  assert.ok(await azure({ AZURE_STORAGE_SAS_TOKEN: "sv=1&rscd=%C3%A4b%20&sig=a%2Bbc%3D" }));

  const google = (text: string) =>
    googleClient({ kind: "gcs", bucket: "b" }, { GOOGLE_CREDENTIALS: text }, () => new Agent());
  const key = {
    type: "service_account",
    client_email: "a",
    private_key: "-----BEGIN KEY-----\\nx",
  };
  assert.throws(() => google(JSON.stringify(key)), /line breaks/);
  assert.throws(() => google("'{}'"), /must be the JSON/);

  await assert.rejects(
    readKeys({ recipients: ['"age1x"'], recipientFiles: [], identityFiles: [] }),
    /"age1x" is not a public key/,
  );
});
