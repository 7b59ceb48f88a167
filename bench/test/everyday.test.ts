import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { everydayTable, everydayVerdicts, type Sample } from "../everyday/report.ts";
import { fullSeconds, type Stage, scenes, type Threshold } from "../everyday/scenes.ts";
import { linesOf, withPart } from "../markdown.ts";
import { fullSizes } from "../matrix.ts";
import type { Measurement } from "../report.ts";
import { summaryFiles } from "../summary.ts";

type Values = readonly (number | undefined)[];
const programs = ["etcd", "quoin", "earlier"];

const samplesOf = (work: string, values: Values, threshold?: Threshold): Sample[] =>
  values.map((value, i) => ({ program: programs[i]!, work, name: "CPU", value, threshold }));

test("an everyday figure holds up to its lowest threshold, and never without a measurement", () => {
  const cases: [Threshold, Values, string | undefined][] = [
    [{ timesEtcd: 0.7 }, [100, 70], "holds"],
    [{ timesEtcd: 0.7 }, [100, 71, 1], "falls short"],
    [{ timesEtcd: 0.7 }, [undefined, 1], "failed"],
    [{ value: 300 }, [1, undefined], "failed"],
    [{ value: 256, growth: 30 }, [1, 256], "holds"],
    [{ value: 256, growth: 30 }, [1, 130, 100], "holds"],
    [{ value: 256, growth: 30 }, [1, 131, 100], "falls short"],
    [{ value: 256, growth: 30 }, [1, 257, 250], "falls short"],
    [{}, [1, 2], undefined],
  ];
  for (const [threshold, values, verdict] of cases) {
    const [line] = everydayVerdicts(
      samplesOf("idle", values, threshold),
      programs.slice(2, values.length),
    );
    assert.equal(line?.split(": ").at(-1), verdict, line);
  }
});

test("the everyday table has the figures and their ratio, and no threshold", () => {
  assert.deepEqual(linesOf(everydayTable(samplesOf("idle", [100, 71], { timesEtcd: 0.7 }), [])), [
    ["work", "etcd", "Quoin", "Quoin / etcd"],
    ["idle: CPU", "100", "71", "0.71x"],
  ]);
});

test("a warm window follows 20,000 writes and a lead at its own rate, also in a short run", async () => {
  for (const scene of scenes.filter(({ name }) => name.includes("writes a second"))) {
    for (const seconds of [fullSeconds, 5]) {
      let writes = 0;
      let last = { writesBefore: 0, leadSeconds: 0 };
      const measure: Stage["measure"] = async ({ flags }, windowSeconds, leadSeconds) => {
        const rate = Number(/-rate=(\d+)/.exec(flags(fullSizes).join(" "))?.[1]);
        if (rate > 0) last = { writesBefore: writes, leadSeconds };
        writes += rate * (leadSeconds + windowSeconds);
        return {} as Measurement;
      };
      await Array.fromAsync(scene.run({ seconds, measure, memory: () => ({ residentBytes: 0 }) }));
      assert.ok(last.writesBefore >= 20_000, `${scene.name}: ${last.writesBefore}`);
      assert.ok(last.leadSeconds > 0);
    }
  }
});

test("the manual begins with the warm everyday figures and the cold ones beside them, unless the run has failed", () => {
  const results = readFileSync(join(root, "bench/RESULTS.md"), "utf8");
  const pageOf = (text: string): string =>
    summaryFiles(withPart(results, "everyday", text))["docs/performance.md"] ?? "";
  const samples = [...samplesOf("writes (cold)", [7, 8, 9]), ...samplesOf("writes", [1234, 2, 3])];
  const text = everydayTable(samples, ["earlier"]);
  assert.deepEqual(linesOf(pageOf(text))[1], ["writes: CPU", "1,230", "2", "7", "8"]);
  assert.throws(() => pageOf(`${text}\n\nquoin failed in "bursts": timeout`), /measure it again/);
});
