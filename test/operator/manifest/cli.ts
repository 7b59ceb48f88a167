// `npm run search -- manifests`. --seed prints one seed or story, and --from sets the first seed of a search.

import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { Model, report } from "./search.ts";

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    from: { type: "string", default: `${randomInt(2 ** 31)}` },
    seconds: { type: "string", default: "0" },
  },
});

async function search(model: Model, first: number, seconds: number): Promise<boolean> {
  const counts = new Map<string, number>();
  const endMs = performance.now() + 1000 * seconds;
  let seed = first;
  do {
    const outcome = await model.run(`${seed++}`);
    if (outcome.failure !== undefined) {
      console.log(`${report(outcome)}\n${seed - first - 1} seeds passed before it`);
      return false;
    }
    for (const [what, times] of Object.entries(outcome.counts))
      counts.set(what, (counts.get(what) ?? 0) + times);
  } while (performance.now() < endMs);
  for (const what of [...counts.keys()].sort()) console.log(`  ${what}: ${counts.get(what)}`);
  console.log(`seeds ${first} to ${seed - 1} keep the rules`);
  return true;
}

await using model = new Model();
if (values.seed !== undefined) {
  const outcome = await model.run(values.seed);
  console.log(report(outcome, Number.POSITIVE_INFINITY));
  process.exitCode = outcome.failure === undefined ? 0 : 1;
} else if (/^\d+ \d+$/.test(`${values.from} ${values.seconds}`)) {
  process.exitCode = (await search(model, Number(values.from), Number(values.seconds))) ? 0 : 1;
} else {
  console.error("--from and --seconds need whole numbers");
  process.exitCode = 2;
}
