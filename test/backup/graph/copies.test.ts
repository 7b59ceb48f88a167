// A copy neither deletes nor replaces its original: in another Kubernetes, and on the command line.

import assert from "node:assert/strict";
import { test } from "node:test";
import { choose, stateOf } from "../../../src/backup/choice/choose.ts";
import { outlookOf } from "../../../src/backup/choice/outlook.ts";
import { lineOf, nextPauses, type StoredState } from "../../../src/backup/graph/index.ts";
import type { RetentionRules } from "../../../src/backup/options.ts";
import { prune } from "../../../src/backup/retention/prune.ts";
import type { BackupOrigin, Manifest } from "../../../src/backup/types.ts";
import { dayMs, startMs } from "../archive/made-log.ts";
import { lineage, madeManifest, prefix, schedule } from "../made-manifest.ts";
import { msOf, original, restored, TestBucket, type Writer } from "./bucket.ts";

const day = 86_400;
const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

const at = (writer: Writer, origin: Partial<BackupOrigin>): Writer => ({
  ...writer,
  origin: { ...writer.origin, ...origin },
});
const inSite = (writer: Writer, site: string | undefined): Writer =>
  at(writer, { address: "orders.shop.svc:2379", ...(site && { site }) });

/** A cluster at the address of `parents[0]`, which records that it has replaced all of them. */
function inPlace(id: string, onDay: number, parents: string[], site?: string): Writer {
  const writer = restored(id, onDay * day, parents, true);
  const line = { id, since: msOf(onDay * day), parent: parents[0] ?? "", replaces: parents };
  return inSite(at(writer, { line }), site);
}

class Folder extends TestBucket {
  /** Saves and prunes, as a Job does. The storage's clock is right, and the Job's is `aheadDays` ahead. */
  async run(
    writer: Writer,
    onDay: number,
    rules: RetentionRules,
    aheadDays = 0,
  ): Promise<Manifest> {
    const second = Math.round((onDay + aheadDays) * day);
    this.memory.nowMs = msOf(onDay * day);
    const line = (await this.graph()).lines.find(({ id }) => id === writer.origin.line?.id);
    const pausesHours = line ? nextPauses(line, msOf(second)) : [];
    const backup = await this.save(at(writer, { pausesHours }), second);
    const scope = { prefix, lineage, schedule, site: writer.origin.site, newBackupKey: backup.key };
    await prune(this.memory, scope, rules, msOf(second));
    return backup;
  }

  async runAll(writer: Writer, days: number[], rules: RetentionRules): Promise<void> {
    for (const it of days) await this.run(writer, it, rules);
  }

  async days(): Promise<number[]> {
    const backups = (await this.graph()).lines.flatMap((it) => it.backups);
    return backups.map((it) => (Date.parse(it.startTime) - startMs) / dayMs).sort((a, b) => a - b);
  }

  /** The line that a restore in this site takes. */
  async taken(site?: string, given?: string): Promise<string> {
    const graph = await this.graph();
    return lineOf(graph, stateOf(choose(graph, {}, { site, lineage: given })) as StoredState).id;
  }

  /** What the line's writer reports after it has stored. */
  async outlook(id: string) {
    const graph = await this.graph();
    const line = graph.lines.find((it) => it.id === id) ?? assert.fail(`no line ${id}`);
    const written = { graph, uri: "s3://b", nowMs: this.memory.nowMs, site: line.site };
    const { verdict, warning } = outlookOf(written, line.histories.at(-1) ?? line.newest);
    return { verdict, warning: String(warning) };
  }
}

const keepOne = { keepLast: 1 };
const keepAll = { keepLast: 100 };
const isCopy = { code: "AmbiguousSource", message: /^A restored copy has stored/ };

for (const [what, first, second] of [
  ["in another Kubernetes", "prod", "staging"],
  ["on the command line", undefined, undefined],
  ["of a cluster that has recorded no site", undefined, "staging"],
  ["that records no site", "prod", undefined],
] as const) {
  test(`a copy ${what} spares all backups of its original for a week`, async () => {
    const folder = new Folder();
    await folder.runAll(inSite(original, first), [0, 1, 2], keepAll);
    const copy = inPlace("b", 3, ["a"], second);
    await folder.runAll(copy, range(3, 9), keepOne);
    assert.deepEqual(await folder.days(), [0, 1, 2, 9]);
    await folder.runAll(copy, [10, 11], keepOne);
    assert.deepEqual(await folder.days(), [11]);
  });
}

test("a restore in the same Kubernetes spares only the last backup", async () => {
  const folder = new Folder();
  await folder.runAll(inSite(original, "prod"), [0, 1, 2], keepAll);
  await folder.run(inPlace("b", 3, ["a"], "prod"), 3, keepOne);
  assert.deepEqual(await folder.days(), [2, 3]);
});

test("a weekly original is spared for two weeks, although it keeps one backup and has just saved by hand", async () => {
  const folder = new Folder();
  await folder.runAll(inSite(original, "prod"), [0, 7, 14, 21, 21.25, 21.5], keepOne);
  const copy = inPlace("b", 22, ["a"], "staging");
  await folder.runAll(copy, range(22, 35), keepOne);
  assert.deepEqual(await folder.days(), [21.5, 35]);
  await assert.rejects(folder.taken("prod"), isCopy);
  await folder.runAll(copy, [36, 37], keepOne);
  assert.deepEqual(await folder.days(), [37]);
});

test("one long pause of the original does not lengthen the wait", async () => {
  const folder = new Folder();
  await folder.runAll(original, [0, 1, 2, 100], keepOne);
  await folder.runAll(inPlace("b", 101, ["a"]), range(101, 109), keepOne);
  assert.deepEqual(await folder.days(), [109]);
});

for (const [first, second] of [["prod", "staging"], []]) {
  test(`a copy spares what its original has replaced, ${first ? "across sites" : "on the command line"}`, async () => {
    const folder = new Folder();
    const production = inPlace("b", 2, ["a"], first);
    await folder.runAll(inSite(original, first), [0, 1], keepAll);
    await folder.runAll(production, range(2, 12), keepAll);
    const copy = inPlace("c", 13, ["b", "a"], second);
    await folder.runAll(copy, [13, 14], keepOne);
    assert.deepEqual(await folder.days(), [...range(0, 12), 14]);
    await folder.run(production, 15, keepAll);
    await folder.runAll(copy, range(16, 30), keepOne);
    assert.deepEqual(await folder.days(), [...range(0, 12), 15, 30]);
  });
}

test("a copy spares an original that was restored in its own site before it could store again", async () => {
  const folder = new Folder();
  await folder.runAll(inSite(original, "prod"), [0, 1], keepAll);
  const copy = inPlace("b", 2, ["a"], "staging");
  await folder.run(copy, 2, keepOne);
  await folder.run(inPlace("c", 3, ["a", "b"], "prod"), 3, keepAll);
  await folder.runAll(copy, range(4, 12), keepOne);
  assert.deepEqual(await folder.days(), [0, 1, 3, 12]);
});

test("a cluster that gets a new Kubernetes every night keeps the backups of a week", async () => {
  const folder = new Folder();
  await folder.run(inSite(original, "0"), 0, keepOne);
  for (const night of range(1, 30)) {
    const parents = [
      ...range(1, night - 1)
        .map((it) => `n${it}`)
        .reverse(),
      "a",
    ];
    await folder.runAll(
      inPlace(`n${night}`, night, parents, `${night}`),
      [night, night + 0.5],
      keepOne,
    );
  }
  assert.deepEqual(
    await folder.days(),
    range(23, 30).map((it) => it + 0.5),
  );
});

test("a copy whose clock jumps ahead neither deletes nor replaces its original", async () => {
  const folder = new Folder();
  await folder.runAll(inSite(original, "prod"), [0, 1, 2], keepAll);
  const copy = inPlace("b", 3, ["a"], "staging");
  await folder.run(copy, 3, keepOne);
  for (const it of [4, 5, 6]) await folder.run(copy, it, keepOne, 400);
  assert.deepEqual(await folder.days(), [0, 1, 2, 406]);
  await assert.rejects(folder.taken("prod"), isCopy);
});

for (const hasBase of [true, false]) {
  test(`a copy's window spares the original's log ${hasBase ? "and its base" : "without a base"} for a week`, async () => {
    const folder = new Folder();
    const { history } = await folder.archive(inSite(original, "prod"), 0, 30);
    if (!hasBase) await folder.delete(madeManifest(msOf(0)));
    const copy = inPlace("b", 1, ["a"], "staging");
    const archiver = await folder.archive(copy, day, day + 1);
    const hasLogAfter = async (days: number[]): Promise<boolean> => {
      for (const it of days) {
        await folder.save(copy, it * day);
        const scope = {
          prefix,
          lineage,
          schedule,
          history: archiver.history.id,
          windowMs: 3_600_000,
        };
        await prune(folder.memory, scope, keepAll, msOf(it * day));
      }
      return folder.memory.keys.some((it) => it.includes(history.id) && it.includes(".seg"));
    };
    assert.equal(await hasLogAfter(range(2, 7)), true);
    if (hasBase) await folder.delete(madeManifest(msOf(0)));
    assert.equal(await hasLogAfter(range(8, 12)), false);
  });
}

test("a cluster whose site changes spares its earlier backups for a week, and then goes on as before", async () => {
  const folder = new Folder();
  await folder.runAll(inSite(original, "old"), [0, 1, 2], keepAll);
  await folder.runAll(inSite(original, "new"), range(3, 8), keepOne);
  assert.deepEqual(await folder.days(), [0, 1, 2, 8]);
  assert.equal((await folder.outlook("a")).verdict, "Newest");
  await folder.runAll(inSite(original, "new"), [9, 10], keepOne);
  assert.deepEqual(await folder.days(), [10]);
});

test("the first site that a cluster records is no change of site", async () => {
  const folder = new Folder();
  await folder.runAll(original, [0, 1, 2], keepAll);
  await folder.run(inSite(original, "prod"), 3, keepOne);
  assert.deepEqual(await folder.days(), [3]);
});

test("a copied disk in another site never deletes the backups of an original that has saved again", async () => {
  const folder = new Folder();
  const production = inPlace("b", 1, ["a"], "prod");
  await folder.run(inSite(original, "prod"), 0, keepAll);
  await folder.runAll(production, range(1, 10), keepAll);
  const copy = inSite(production, "staging");
  await folder.run(copy, 11, keepOne);
  await folder.run(at(production, { line: { id: "b.2", since: msOf(12 * day) } }), 12, keepAll);
  await folder.runAll(copy, range(13, 30), keepOne);
  assert.deepEqual(await folder.days(), [...range(0, 10), 12, 30]);
  await assert.rejects(folder.taken("staging"), { code: "AmbiguousSource" });
});

test("a restore refuses a copy at another address until that has stored for a week", async () => {
  const folder = new Folder();
  await folder.run(at(original, { address: "db-1:2379" }), 0, keepOne);
  const labels = { lineage: "moved", ancestors: [lineage] };
  const copy = { ...at(restored("b", day, ["a"]), { address: "laptop:2379" }), ...labels };
  await folder.runAll(copy, range(1, 7), keepOne);
  const candidates =
    /2026-03-10.*--key=.*, at db-1:2379\. --lineage=moved or --key=.*, at laptop:2379\.$/;
  await assert.rejects(folder.taken(), { code: "AmbiguousSource", message: candidates });
  await assert.rejects(folder.taken(undefined, lineage), isCopy);
  assert.equal(await folder.taken(undefined, "moved"), "b");
  const { verdict, warning } = await folder.outlook("b");
  assert.equal(verdict, "Other");
  assert.match(warning, /would now refuse.*2026-03-10/);

  await folder.run(copy, 8, keepOne);
  assert.equal((await folder.outlook("b")).verdict, "Newest");
  const { manifest, warning: ofRestore } = await folder.newest();
  assert.deepEqual([manifest?.revision, ofRestore], [8 * day, undefined]);
});

test("the wait ends although the moved cluster is restored every night", async () => {
  const folder = new Folder();
  await folder.run(original, 0, keepOne);
  await folder.run(restored("n1", day, ["a"]), 1, keepOne);
  for (const night of range(2, 20)) {
    const parents = range(1, night - 1)
      .map((it) => `n${it}`)
      .reverse();
    await folder.run(at(inPlace(`n${night}`, night, parents), { places: ["n1"] }), night, keepOne);
    const { verdict } = await folder.outlook(`n${night}`);
    assert.equal(verdict, night < 8 ? "Other" : "Newest", `night ${night}`);
  }
});

test("a restore in place ends the refusal, and a copy of the replaced data begins one", async () => {
  const folder = new Folder();
  await folder.run(original, 0, keepAll);
  await folder.run(restored("laptop", day, ["a"]), 1, keepAll);
  await folder.run(inPlace("b", 2, ["a"]), 2, keepAll);
  assert.equal(await folder.taken(), "b");
  await folder.run(restored("desktop", 3 * day, ["a"]), 3, keepAll);
  await assert.rejects(folder.taken(), { message: /revision 172800.*revision 259200/ });
});

test("a copy in another Kubernetes is restored there at once, and elsewhere after a week", async () => {
  const folder = new Folder();
  await folder.run(inSite(original, "prod"), 0, keepOne);
  const copy = inPlace("b", 1, ["a"], "staging");
  await folder.run(copy, 1, keepOne);
  assert.equal(await folder.taken("staging"), "b");
  assert.equal((await folder.outlook("b")).verdict, "Newest");
  const message =
    /at orders.shop.svc:2379 in this Kubernetes\. .* in another Kubernetes \(site staging\)\.$/;
  await assert.rejects(folder.taken("prod"), { code: "AmbiguousSource", message });
  await assert.rejects(folder.taken(), isCopy);
  await folder.runAll(copy, range(2, 8), keepAll);
  assert.deepEqual([await folder.taken("prod"), await folder.taken()], ["b", "b"]);
});

for (const archiving of [[], ["a"], ["b"], ["a", "b"]]) {
  test(`both sides keep reporting an original that has stored again, if [${archiving}] archive`, async () => {
    const folder = new Folder();
    const labels = { lineage: "staging", ancestors: [lineage] };
    const start = async (id: string, writer: Writer, second: number) => {
      const archiver = archiving.includes(id) && (await folder.archive(writer, second, second + 1));
      const store = async (it: number): Promise<unknown> => {
        if (archiver) return archiver.write(it);
        const { key } = await folder.save(writer, it);
        const scope = { prefix, lineage, schedule, ...writer, newBackupKey: key };
        return prune(folder.memory, scope, keepOne, msOf(it));
      };
      await store(second + 2);
      return store;
    };
    const sides = {
      a: await start("a", inSite(original, "prod"), 0),
      b: await start(
        "b",
        { ...inSite(restored("b", 100, ["a"], true), "staging"), ...labels },
        100,
      ),
    };
    for (const [round, id] of (["a", "b", "b", "a", "b", "b"] as const).entries()) {
      await sides[id](200 + 50 * round);
      const { verdict, warning } = await folder.outlook(id);
      assert.equal(verdict, "Other", `round ${round}`);
      assert.match(warning, id === "a" ? /this Kubernetes.*another Kub/ : /another Kub.*this Kub/);
      assert.doesNotMatch(warning, /backup delete|--key=\S+ --lineage/);
      for (const site of ["prod", "staging"])
        await assert.rejects(folder.taken(site), { code: "AmbiguousSource" });
    }
  });
}
