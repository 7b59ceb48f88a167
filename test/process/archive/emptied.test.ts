// A cluster is emptied while its archiver is about to begin a history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoin } from "../../../rigs/members/member.ts";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import { Histories } from "../../../src/backup/archiver/histories.ts";
import { Members } from "../../../src/backup/archiver/members.ts";
import { Clocks } from "../../../src/backup/archiver/times.ts";
import { storeOn } from "../../backup/archive/made-log.ts";
import { MemoryDestination } from "../../backup/memory-destination.ts";
import { replaceData } from "../command-line/rig.ts";
import { Site } from "../undo/rig.ts";

test("the history of an emptied cluster does not descend from the cluster before it", async (t) => {
  await using site = await Site.start(quoin);
  const flags = [`--endpoints=${site.member.endpoint}`, "--cluster=shop/orders", "--lineage=l"];
  const options = parseOptions(["archive", `${site.folder}/backups`, ...flags], {});
  assert.ok(options.kind === "archive");
  const store = storeOn(new MemoryDestination());
  using members = new Members(options, new Clocks(), t.signal);
  let beforeHistory = async (): Promise<void> => {};
  const histories = new Histories(
    store,
    { ...options, beforeHistory: () => beforeHistory() },
    members,
  );
  const begin = async (after?: string) => {
    const ended = { id: after ?? "", index: Number.MAX_SAFE_INTEGER, cause: "Replaced" } as const;
    return (await histories.open(await members.survey(undefined), ended)).record;
  };

  const first = await begin();
  const second = await begin(first.id);
  assert.deepEqual(second.origin?.parents, [first.id]);

  // By now the archiver has asked the members what their data descends from.
  beforeHistory = () => replaceData(site);
  const third = await begin(second.id);
  assert.notEqual(third.origin?.identity?.id, second.origin?.identity?.id);
  assert.deepEqual(third.origin?.parents, []);
});
