// The conversion of etcd's data directory: when it runs, what a kill leaves, and what etcd does afterwards.

import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { execute } from "../../../rigs/commands.ts";
import { LoopDisk, obstacle } from "../../../rigs/machine/loop-disk.ts";
import { etcd, type Member, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { fillDisk } from "../../../rigs/members/small-disks.ts";
import { saveSnapshot } from "../../../rigs/members/snapshots.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";
import { createDisk } from "../../../src/io/index.ts";
import { readLog } from "../../../src/storage/wal/index.ts";
import {
  checkConversion,
  converting,
  failedStart,
  failingAt,
  filesIn,
  fill,
  look,
  membersOf,
  needsEtcd,
  releases,
  run,
  started,
  used,
} from "./rig.ts";

const logIn = async (dir: string) =>
  (await readLog(createDisk(), dir, (valid) => valid.at(-1)!)).contents;

for (const [tool, restorer] of [
  ["etcd34", "etcdctl"],
  ["etcd35", "etcdctl"],
  ["etcd36", "etcdutl"],
  ["etcd", "etcdutl"],
] as const) {
  test(
    `a folder that ${restorer} of ${tool} has restored starts without a flag`,
    needsEtcd,
    async (t) => {
      const [member] = await membersOf(t, etcd(tool)!, 1);
      await started(member);
      await fill(member);
      const tools = toolFolder(tool)!;
      const file = `${member.dataDir}.db`;
      await run(
        `${tools}/etcdctl`,
        `--endpoints=${member.endpoint}`,
        "--command-timeout=60s",
        "snapshot",
        "save",
        file,
      );
      using client = member.client();
      const { kvs } = await client.kv.get("/", { prefix: true });
      await member.stop("SIGKILL");
      rmSync(member.dataDir, { recursive: true });
      await run(
        ...[
          `${tools}/${restorer}`,
          "snapshot",
          "restore",
          file,
          `--data-dir=${member.dataDir}`,
          "--name=m1",
        ],
        ...[
          `--initial-cluster=m1=${member.peerUrl}`,
          `--initial-advertise-peer-urls=${member.peerUrl}`,
        ],
      );
      mkdirSync(join(member.dataDir, "member.etcd", "wal"), { recursive: true });
      assert.equal(JSON.parse((await checkConversion(member)).stdout).needsFlag, false);
      await started(member, { program: quoin });
      assert.deepEqual((await client.kv.get("/", { prefix: true })).kvs, kvs);
      await fill(member);
    },
  );
}

for (const [version, tool] of Object.entries(releases)) {
  test(
    `a used folder of etcd ${version} needs the flag, and etcd then fails on it`,
    needsEtcd,
    async (t) => {
      const { member, expected } = await used(t, tool);
      const before = filesIn(join(member.dataDir, "member"));
      const refused = await failedStart(member, { program: quoin });
      assert.equal(refused.code, 78);
      assert.match(refused.log, /--quoin-convert-data-dir or ETCD_QUOIN_CONVERT_DATA_DIR=true/);
      assert.deepEqual(readdirSync(member.dataDir), ["member"]);
      const { appliedIndex, notes } = JSON.parse((await checkConversion(member)).stdout);
      assert.match(notes.at(-1), /member\/snap\/db .* -f /);
      const old = await logIn(join(member.dataDir, "member", "wal"));
      // The first step after the conversion ends the process, so that the new log is as it was written.
      await failedStart(member, failingAt("raftBeforeSave=panic"));
      const { metadata, hardState, snapshot, entries } = await logIn(
        join(member.dataDir, "member", "wal"),
      );
      assert.deepEqual(
        [metadata, hardState.term, hardState.vote],
        [old.metadata, old.hardState.term, old.hardState.vote],
      );
      assert.equal(snapshot.index, appliedIndex);
      assert.deepEqual(
        entries,
        old.entries.filter(({ index }) => index > appliedIndex),
      );
      assert.notEqual((await failedStart(member)).code, "serves");
      await started(member, { program: quoin });
      assert.deepEqual(await look(member), expected);
      assert.deepEqual(filesIn(join(member.dataDir, "member.etcd")), before);
      assert.ok(member.log().includes(notes.at(-1)));
      assert.match((await checkConversion(member)).output, /is Quoin's already/);
    },
  );
}

for (const [where, tool] of [
  ["member/wal", "etcd35"],
  ["--wal-dir", "etcd"],
] as const) {
  test(
    `after a kill at any step, the folder is either etcd's or Quoin's, with the log in ${where}`,
    needsEtcd,
    async (t) => {
      const isApart = where === "--wal-dir";
      const { member, expected } = await used(t, tool, (folder) =>
        isApart ? [`--wal-dir=${folder}/log`] : [],
      );
      const dirs = [member.dataDir, ...(isApart ? [join(dirname(member.dataDir), "log")] : [])];
      for (const dir of dirs) cpSync(dir, `${dir}.kept`, { recursive: true });
      const owners: string[] = [];
      for (let step = 0; ; step++) {
        for (const dir of dirs) {
          rmSync(dir, { recursive: true });
          cpSync(`${dir}.kept`, dir, { recursive: true });
        }
        const kill = `convertStep=${step > 0 ? `${step}*off->` : ""}panic`;
        const killed = await failedStart(member, failingAt(kill));
        if (killed.code === "serves") break;
        assert.equal(member.killedBy, "SIGKILL", killed.log);
        assert.notEqual((await failedStart(member)).code, "serves");
        const guard = join(member.dataDir, "proxy");
        const isEtcds = readFileSync(guard, "utf8").includes("To go back to etcd");
        if (isEtcds && step % 2 === 0) {
          rmSync(guard);
          assert.equal((await failedStart(member)).code, "serves");
        }
        owners.push(isEtcds ? "etcd" : "quoin");
        await started(member, isEtcds ? converting : { program: quoin });
        assert.deepEqual(await look(member), expected, `step ${step}`);
        assert.deepEqual(readdirSync(member.dataDir), ["member", "member.etcd"]);
        await member.stop("SIGKILL");
      }
      assert.match(owners.join(" "), /^(etcd ){3}(quoin ?){6,}$/);
    },
  );
}

test(
  "a folder is not converted while etcd runs on it, but can be checked",
  needsEtcd,
  async (t) => {
    const [member] = await membersOf(t, etcd()!, 1);
    await started(member);
    using client = member.client();
    await client.kv.put(Buffer.alloc(17, 0xff), "reserved");
    const { code, output } = await execute([
      ...quoin.command,
      `--data-dir=${member.dataDir}`,
      "--quoin-convert-data-dir",
    ]);
    assert.equal(code, 1);
    assert.match(output, /etcd is running .*log.*stop/);
    assert.match(
      (await checkConversion(member)).stdout,
      /"needsFlag":true,"notes":\["etcd is running/,
    );
    await member.stop();
    const before = filesIn(member.dataDir);
    assert.match((await checkConversion(member)).stdout, /"notes":\["[^"]*0xff/);
    assert.deepEqual(filesIn(member.dataDir), before);
  },
);

test(
  "a folder of etcd 3.4, and one with files of an earlier conversion, are refused",
  needsEtcd,
  async (t) => {
    const [old] = await membersOf(t, etcd("etcd34")!, 1);
    await started(old);
    await until("the cluster's version", async () =>
      (await (await fetch(`${old.endpoint}/version`)).text()).includes('"etcdcluster":"3.4.0"'),
    );
    await old.stop();
    assert.match((await failedStart(old, converting)).log, /version 3\.4\.0.*upgrade .*etcd 3\.5/);
    const { member } = await used(t, "etcd");
    mkdirSync(join(member.dataDir, "member.etcd"));
    assert.match((await checkConversion(member)).output, /member\.etcd .*earlier conversion/);
    assert.equal((await failedStart(member, converting)).code, 80);
  },
);

test("a conversion without space changes nothing, and succeeds once there is some", {
  skip: needsEtcd.skip || obstacle(),
}, async (t) => {
  const { member, expected } = await used(t, "etcd");
  const disk = new LoopDisk(dirname(member.dataDir), 300 << 20);
  renameSync(member.dataDir, `${member.dataDir}.kept`);
  symlinkSync(await disk.up(), member.dataDir);
  try {
    await run("cp", "-a", `${member.dataDir}.kept/member`, `${member.dataDir}/`);
    const free = fillDisk(member, 20 << 20);
    const { code, log } = await failedStart(member, converting);
    assert.equal(code, 1);
    assert.match(
      log,
      /no space to convert .* needs 32\.\d MiB and has .* free\. Nothing was changed/,
    );
    assert.ok(!existsSync(join(member.dataDir, "member.converting")));
    free();
    await started(member, converting);
    assert.deepEqual(await look(member), expected);
  } finally {
    await member.stop("SIGKILL");
    await disk.down();
  }
});

test(
  "a member that etcd left in the middle of an install gets the received snapshot",
  needsEtcd,
  async (t) => {
    const members = await membersOf(t, etcd()!, 3, () => [
      "--snapshot-count=10",
      "--snapshot-catchup-entries=2",
    ]);
    const [behind, other] = members as [Member, Member];
    await Promise.all(members.map((member) => started(member)));
    await other.lead(members);
    await behind.stop();
    const snapDir = join(behind.dataDir, "member", "snap");
    cpSync(join(snapDir, "db"), `${behind.dataDir}.db`);
    await fill(other, 200);
    await started(behind);
    await behind.stop();
    // etcd renames the received file to `db` last.
    const { index } = (await logIn(join(behind.dataDir, "member", "wal"))).snapshot;
    const received = join(snapDir, `${index.toString(16).padStart(16, "0")}.snap.db`);
    renameSync(join(snapDir, "db"), `${received}.away`);
    renameSync(`${behind.dataDir}.db`, join(snapDir, "db"));
    assert.equal((await failedStart(behind, converting)).code, 74);
    renameSync(`${received}.away`, received);
    await started(behind, converting);
    using client = other.client();
    const { revision } = (await client.kv.put("after", "it")).header!;
    const hashOf = async ({ endpoint }: Member) =>
      (await until("a hash", () => client.maintenance.hashKv(endpoint, revision))).hash;
    assert.equal(await hashOf(behind), await hashOf(other));
  },
);

test(
  "an etcd that starts during a conversion ends, and does not wait for its lock",
  needsEtcd,
  async (t) => {
    const { member, expected } = await used(t, "etcd");
    member.start(failingAt('convertStep=sleep("1h")'));
    await until("the build", () => member.log().includes("converting etcd's data"));
    const { code, output } = await execute([
      ...etcd()!.command,
      `--data-dir=${member.dataDir}`,
      `--listen-client-urls=${member.endpoint}`,
      `--advertise-client-urls=${member.endpoint}`,
      `--listen-peer-urls=${member.peerUrl}`,
    ]);
    assert.equal(code, 1);
    assert.match(output, /both member and proxy/);
    await member.stop("SIGKILL");
    assert.equal((await failedStart(member, { program: quoin })).code, 78);
    await started(member);
    assert.deepEqual(await look(member), expected);
  },
);

test("a log on another file system converts there, and such a `member` is refused", {
  skip: needsEtcd.skip || obstacle(),
}, async (t) => {
  const { member, expected } = await used(t, "etcd");
  const disk = new LoopDisk(dirname(member.dataDir), 400 << 20);
  const other = await disk.up();
  const moveOut = async (path: string, to: string): Promise<void> => {
    await run("mv", path, to);
    symlinkSync(to, path);
  };
  try {
    const own = join(member.dataDir, "member");
    await moveOut(own, `${other}/member`);
    assert.match((await checkConversion(member)).output, /member .*another file system/);
    assert.match((await failedStart(member, converting)).log, /member .*another file system/);
    assert.deepEqual(readdirSync(member.dataDir), ["member"]);
    rmSync(own);
    await run("mv", `${other}/member`, own);
    await moveOut(join(own, "wal"), `${other}/wal`);
    assert.equal((await checkConversion(member)).code, 0);
    await started(member, converting);
    assert.deepEqual(await look(member), expected);
    assert.ok(existsSync(`${other}/wal/etcd`));
  } finally {
    await member.stop("SIGKILL");
    await disk.down();
  }
});

test("a copied snapshot is not converted, unless etcd has run on it", needsEtcd, async (t) => {
  const { member, expected } = await used(t, "etcd");
  await started(member);
  await saveSnapshot(member, `${member.dataDir}.db`);
  await member.stop();
  cpSync(`${member.dataDir}.db`, join(member.dataDir, "member", "snap", "db"));
  assert.equal((await failedStart(member, converting)).code, 73);
  assert.match((await checkConversion(member)).output, /db is a snapshot/);
  await started(member);
  await member.stop();
  await started(member, converting);
  assert.deepEqual(await look(member), expected);
});

test("the check and the conversion name a user who cannot log in", needsEtcd, async (t) => {
  const [member] = await membersOf(t, etcd("etcd35")!, 1);
  await started(member);
  using client = member.client();
  // The client sends U+DCFC as the byte 0xfc.
  for (const name of ["m\udcfcller", "m\u00fcller"]) await client.auth.userAdd(name, "p");
  await member.stop();
  const { notes } = JSON.parse((await checkConversion(member)).stdout);
  assert.match(notes.join(), /has 1, such as m\\xfcller\./);
  await started(member, converting);
  assert.match(member.log(), /has 1, such as m\\\\xfcller\./);
});

test("an unreadable role stops the check, the conversion and a restore", needsEtcd, async (t) => {
  const [member] = await membersOf(t, etcd("etcd35")!, 1);
  await started(member);
  using client = member.client();
  await client.auth.roleAdd("marked");
  await member.stop();
  const database = join(member.dataDir, "member", "snap", "db");
  const sound = readFileSync(database, "latin1");
  // The name's length now reaches past the row.
  writeFileSync(database, sound.replaceAll("\n\x06marked", "\n\x7fmarked"), "latin1");
  const before = filesIn(member.dataDir);
  const namesRow = /row 6d61726b6564 of the bucket authRoles/;

  assert.match((await checkConversion(member)).output, namesRow);
  assert.match((await failedStart(member, converting)).log, namesRow);
  assert.deepEqual(filesIn(member.dataDir), before);
  const target = `${member.dataDir}.restored`;
  const restore = ["snapshot", "restore", database, "--skip-hash-check", `--data-dir=${target}`];
  assert.match((await execute([join(launchers, "etcdutl"), ...restore])).output, namesRow);
  assert.equal(existsSync(join(target, "member")), false);
});

test("a copy of a folder in the middle of its switch finishes by itself", needsEtcd, async (t) => {
  const { member, expected } = await used(t, "etcd");
  await failedStart(member, failingAt("convertStep=4*off->panic"));
  const copy = `${member.dataDir}.copy`;
  const before = filesIn(member.dataDir);
  cpSync(member.dataDir, copy, { recursive: true });
  await started(member, { program: quoin, flags: [`--data-dir=${copy}`] });
  assert.deepEqual(await look(member), expected);
  assert.deepEqual(filesIn(member.dataDir), before);
});

test(
  "another etcd's log, and the folder `member` as --data-dir, are refused",
  needsEtcd,
  async (t) => {
    const [member] = await membersOf(t, etcd("etcd35")!, 1);
    const [other] = await membersOf(t, etcd("etcd35")!, 1);
    for (const each of [member, other]) await started(each);
    await fill(other);
    await member.stop();
    const mixed = { ...converting, flags: [`--wal-dir=${other.dataDir}/member/wal`] };
    assert.match((await failedStart(member, mixed)).log, /etcd is running .*log/);
    await other.stop();
    const before = [member, other].map(({ dataDir }) => filesIn(dataDir));
    assert.match((await failedStart(member, mixed)).log, /another cluster.*--wal-dir/);
    const deep = { ...converting, flags: [`--data-dir=${member.dataDir}/member`] };
    assert.match((await failedStart(member, deep)).log, /is the folder `member` of etcd's data/);
    assert.deepEqual(
      [member, other].map(({ dataDir }) => filesIn(dataDir)),
      before,
    );
  },
);

test("a switch is not finished while the log's volume is missing", needsEtcd, async (t) => {
  const { member, expected } = await used(t, "etcd", (folder) => [`--wal-dir=${folder}/log`]);
  await failedStart(member, failingAt("convertStep=4*off->panic"));
  const log = join(dirname(member.dataDir), "log");
  renameSync(log, `${log}.away`);
  mkdirSync(log);
  assert.match((await failedStart(member, converting)).log, /missing.*mount .*volume/);
  renameSync(`${log}.away`, log);
  await started(member, converting);
  assert.deepEqual(await look(member), expected);
});
