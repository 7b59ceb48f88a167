// Archivers and standbys with the default lineage and schedule, if another cluster comes to their name.

import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { historyKey } from "../../../src/backup/archive/names.ts";
import { Site } from "../undo/rig.ts";
import {
  backupsOf,
  Daemon,
  dryRun,
  etcdutlRestore,
  memberOf,
  replaceData,
  reportOf,
} from "./rig.ts";

const archive = "quoin backup archive backups --interval=1s";
const follow = "quoin backup standby backups --interval=1s";

const startStandby = (site: Site): Daemon =>
  new Daemon(site, `${follow} --data-dir=standby --promote-file=never`);

const reaches = (standby: Daemon, revision: number): Promise<unknown> =>
  standby.logs(`revision ${revision}`, () => (standby.status.revision ?? 0) >= revision);

const names = (standby: Daemon, { status: { history } }: Daemon): Promise<unknown> =>
  standby.logs(
    `history ${history}`,
    () => standby.status.problem?.includes(`history ${history}`) === true,
  );

/** Makes `next` the successor of `site`, by a handover or by force. Resolves to its archiver. */
async function promote(site: Site, next: Site, order: "TakeOver one" | "Force"): Promise<Daemon> {
  writeFileSync(join(site.folder, "promote"), order);
  await replaceData(next, () =>
    Promise.all([
      site.run(`${follow} ${memberOf(next)} --promote-file=promote`),
      order !== "Force" && reportOf(site, "hand-over", "--id=one --standby=m1"),
    ]),
  );
  const archiver = new Daemon(site, `${archive} --endpoints=${next.member.endpoint}`);
  await archiver.archived();
  return archiver;
}

test("a standby follows a source that etcdutl has restored, and names an emptied one", async () => {
  await using site = await Site.start(quoin);
  await site.put({ old: "1" });
  const archiver = new Daemon(site, archive);
  await archiver.archived();
  const standby = startStandby(site);
  await reaches(standby, 2);
  const [base] = await backupsOf(site);
  await replaceData(site, () => site.run(etcdutlRestore(site, base!.key, "second")));
  await reaches(standby, await site.put({ new: "1" }));
  await replaceData(site);
  await archiver.archived();
  await names(standby, archiver);
});

test("the log of a cluster expires after a restore has replaced it", async () => {
  await using site = await Site.start(quoin);
  const archiver = new Daemon(site, `${archive} --window=10s`);
  await archiver.archived();
  const record = join(site.folder, historyKey("backups/default/etcd/", archiver.status.history!));
  assert.ok(existsSync(record));
  await replaceData(site, () => reportOf(site, "restore", memberOf(site)));
  await archiver.logs("the end of the old log", () => !existsSync(record));
});

test("a second standby names a reopened source, also after that has saved", async () => {
  await using site = await Site.start(quoin);
  await using next = await Site.start(quoin);
  const archiver = new Daemon(site, archive);
  await archiver.archived();
  await promote(site, next, "TakeOver one");
  const schedules = new Set((await backupsOf(site)).map((it) => it.schedule));
  assert.equal(schedules.size, 1, "the successor's archiver expires the source's log");
  const standby = startStandby(site);
  await reaches(standby, await next.put({ side: "next" }));
  await reportOf(site, "reopen", "--id=one --force");
  await site.put({ side: "source" });
  await archiver.archived();
  assert.match((await reportOf(site, "save")).warning ?? "", /would now refuse/);
  // The second write is followed in a round that has begun after the save.
  for (const value of "ab") await reaches(standby, await next.put({ side: value }));
  await names(standby, archiver);
});

test("after a forced promotion, a save of the old source warns unless it has another storage", async () => {
  await using site = await Site.start(quoin);
  await using next = await Site.start(quoin);
  const archiver = new Daemon(site, archive);
  await archiver.archived();
  await archiver.stop();
  await site.put({ only: "here" });
  const successor = await promote(site, next, "Force");
  await site.run("quoin backup save abandoned");
  assert.equal((await dryRun(site)).point?.history, successor.status.history);
  const { warning = "", manifest } = await reportOf(site, "save");
  assert.match(warning, /would now refuse/);
  await reportOf(site, "delete", `--key=${manifest?.key} --lineage=${manifest?.lineage}`);
  assert.equal((await dryRun(site)).point?.history, successor.status.history);
});
