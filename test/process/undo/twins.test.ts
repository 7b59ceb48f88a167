// Two clusters with equal peer URLs and tokens have equal cluster and member IDs. Only their data's IDs differ.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { Daemon, replaceData } from "../command-line/rig.ts";
import { Site } from "./rig.ts";

const production = { "c/limit": "10", "c/owner": "production" };
const undo = "quoin undo --prefix=c/ --overwrite --delete --apply";

let site: Site;
let stagingTime: string;
let productionTime: string;
let stagingUndoCommand: string;

/** Archives the values under the name that both clusters share. Resolves to a time at which the cluster had them. */
async function archive(values: Record<string, string>): Promise<string> {
  const archiver = new Daemon(site, "quoin backup archive backups --interval=1s");
  await archiver.archived();
  await site.put(values);
  await archiver.archived();
  const time = new Date().toISOString();
  await archiver.archived();
  await archiver.stop();
  return time;
}

before(async () => {
  site = await Site.start(quoin);
  stagingTime = await archive({ "c/owner": "staging" });
  await site.run("quoin backup save staging");
  await site.run("etcdctl snapshot save staging.db");
  await site.run("cp -r backups staging-log");
  await site.remove("c/");
  stagingUndoCommand = (await site.json(`${undo} --to=2`)).summary.undoCommand;
  await replaceData(site);
  productionTime = await archive(production);
  await site.enableAuth("tenant");
});
after(() => site[Symbol.asyncDispose]());

for (const user of ["root", "tenant"]) {
  test(`${user} needs --other-cluster for each kind of the twin's state`, async () => {
    for (const source of [
      "--to=backup:newest --storage=staging",
      "--to=staging.db",
      `--to=${stagingTime} --storage=staging-log`,
    ]) {
      const { stderr } = await site.run(`${undo} --user=${user}:pw ${source}`, 1);
      assert.match(stderr, /has data with the ID .* add --other-cluster/);
      assert.deepEqual(await site.values("c/"), production);
    }
  });
}

test("the command that takes the twin's undo back is refused", async () => {
  const { stderr } = await site.run(`${stagingUndoCommand} --user=tenant:pw`, 1);
  assert.match(stderr, /--data-id is \w+, and this cluster has \w+/);
});

test("the twin's log names no author", async () => {
  const flags = "--user=root:pw --storage=staging-log";
  const { stderr } = await site.run(`${undo} --by=root --to=1 ${flags}`, 1);
  assert.match(stderr, /no users are known/);
});

test("each command warns once of the other cluster that may have been alive at a time", async () => {
  for (const time of [stagingTime, productionTime]) {
    for (const command of [
      `undo --to=${time}`,
      `diff --from=${time}`,
      `history --from=${time}`,
      `export --from=${time} ${Date.parse(time)}.db`,
    ]) {
      const { stderr } = await site.run(
        `quoin ${command} --prefix=c/ --user=root:pw --storage=backups`,
      );
      assert.equal(stderr.match(/may have been alive/g)?.length, 1, `${command}: ${stderr}`);
    }
  }
});

test("a refusal to choose names each backup as --to takes it", async () => {
  await site.run("env BACKUP_USER=root BACKUP_PASSWORD=pw quoin backup save staging");
  const line = `${undo} --user=root:pw --storage=staging`;
  const { stderr } = await site.run(`${line} --to=backup:newest`, 1);
  const [, own] = stderr.match(/backup:\S+/g) ?? [];
  await site.run(`${line} --to=${own}`);
});

test("the cluster's own time needs no consent, and the twin's state is taken with it", async () => {
  await site.put({ "c/owner": "nobody" });
  await site.run(`${undo} --user=tenant:pw --to=${productionTime} --storage=backups`);
  assert.deepEqual(await site.values("c/"), production);
  await site.run(`${undo} --user=tenant:pw --to=staging.db --other-cluster`);
  assert.deepEqual(await site.values("c/"), { "c/owner": "staging" });
});
