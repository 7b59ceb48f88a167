import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { everydayTable, type Sample } from "../everyday/report.ts";
import type { Threshold } from "../everyday/scenes.ts";
import { cellOf, linesOf, withPart } from "../markdown.ts";
import { summaryFiles } from "../summary.ts";

type Values = readonly (number | undefined)[];
const programs = ["etcd", "quoin", "earlier"];

const samplesOf = (work: string, values: Values, threshold?: Threshold): Sample[] =>
  values.map((value, i) => ({ program: programs[i]!, work, name: "CPU", value, threshold }));

test("an everyday figure holds up to its lowest threshold, and never without a measurement", () => {
  const cases: [Threshold, Values, string][] = [
    [{ timesEtcd: 0.7 }, [100, 70], "holds"],
    [{ timesEtcd: 0.7 }, [100, 71, 1], "falls short"],
    [{ timesEtcd: 0.7 }, [undefined, 1], "failed"],
    [{ value: 300 }, [1, undefined], "failed"],
    [{ value: 256, growth: 30 }, [1, 256], "holds"],
    [{ value: 256, growth: 30 }, [1, 130, 100], "holds"],
    [{ value: 256, growth: 30 }, [1, 131, 100], "falls short"],
    [{ value: 256, growth: 30 }, [1, 257, 250], "falls short"],
    [{}, [1, 2], "-"],
  ];
  for (const [threshold, values, verdict] of cases) {
    const text = everydayTable(
      samplesOf("idle", values, threshold),
      programs.slice(2, values.length),
    );
    assert.equal(cellOf(text, ["idle: CPU"], "verdict"), verdict, text);
  }
});

test("the manual begins with the warm everyday rows, unless the run has failed", () => {
  const results = readFileSync(join(root, "bench/RESULTS.md"), "utf8");
  const pageOf = (text: string): string =>
    summaryFiles(withPart(results, "everyday", text))["docs/performance.md"] ?? "";
  const samples = [...samplesOf("writes (cold)", [7, 8, 9]), ...samplesOf("writes", [1234, 2, 3])];
  const text = everydayTable(samples, ["earlier"]);
  assert.deepEqual(linesOf(pageOf(text))[1], ["writes: CPU", "1,230", "2"]);
  assert.throws(() => pageOf(`${text}\n\nquoin failed in "bursts": timeout`), /measure it again/);
});
