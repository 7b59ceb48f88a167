// Runs the workloads of bench/matrix.ts on etcd and Quoin in turn, with one member and with three. The load
// generator and the servers share the machine, so rates are comparable only within one run.
//
//   npm run bench -- [--quick] [--only REGEXP] [--rounds N] [--seconds N] [--minutes N] [--docs]
//                                                            disturbed windows are repeated for N minutes
//   npm run bench -- --commit HASH --checkout FOLDER         further builds, in the headline rows or those of --only
//   npm run bench -- --from .out/bench/latest.json --docs    records an earlier run
//   npm run bench -- --v2                                    the v2 API beside etcd 3.5 (bench/v2-matrix.ts)

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../rigs/checkout.ts";
import { etcd, type Program, programNamed, toolFolder } from "../rigs/members/member.ts";
import { buildOptions, buildServers } from "./builds.ts";
import {
  allPorts,
  fullSizes,
  type MemberCount,
  type Ports,
  quickSizes,
  type Row,
  type Sizes,
  rows as v3Rows,
} from "./matrix.ts";
import { measureRows, messageOf, type Subject } from "./pair.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  outputOf,
  parseFlags,
  pattern,
  positive,
  quoinVersion,
  refuse,
} from "./processes.ts";
import { ratesTable } from "./rates-table.ts";
import { type About, label, type Run, report, type Sample } from "./report.ts";
import { record } from "./summary.ts";
import { v2Rows } from "./v2-matrix.ts";

const { values } = parseFlags({
  options: {
    ...buildOptions,
    rounds: { type: "string" },
    seconds: { type: "string" },
    minutes: { type: "string", default: "30" },
    subject: { type: "string", default: "quoin" },
    only: { type: "string", default: "" },
    from: { type: "string" },
    quick: { type: "boolean", default: false },
    v2: { type: "boolean", default: false },
    docs: { type: "boolean", default: false },
  },
});
if (values.v2 && values.docs) {
  console.error("bench: --docs records v3's rates; the figures of --v2 belong in docs/v2.md");
  process.exit(2);
}
if (values.docs && values.only !== "" && values.from === undefined) {
  console.error(
    "bench: --docs rewrites all rows of bench/RESULTS.md; run it without --only or tls",
  );
  process.exit(2);
}
const rows = values.v2 ? v2Rows : v3Rows;
const out = join(root, ".out", values.v2 ? "bench-v2" : "bench");
const rounds = positive("--rounds", values.rounds ?? (values.quick ? "1" : "2"));
const seconds = positive("--seconds", values.seconds ?? (values.quick ? "2" : "4"));
const headlineSeconds = values.seconds === undefined && !values.quick ? 10 : seconds;
if (values.docs && headlineSeconds < 10)
  refuse(`--docs needs windows of 10 s, not ${seconds} s; run it without --seconds and --quick`);
/** v2 has no fill of 100,000 keys before its first row, during which V8 would compile. */
const warmupSeconds = values.v2 ? seconds : Math.min(1.5, seconds / 2);
const sizes: Sizes = values.quick ? quickSizes : fullSizes;
const only = pattern("--only", values.only);

function rowsOn(count: MemberCount, ports: Ports): readonly Row[] {
  return rows
    .filter((row) => row.members.includes(count) && (row.ports ?? "plain") === ports)
    .filter((row) => only.test(label(row.name, count)));
}

/** The rows of each list share their clusters. */
const setups = allPorts.flatMap((ports) =>
  ([1, 3] as const).flatMap((members) => {
    const groups = Map.groupBy(rowsOn(members, ports), (row) => row.isHeadline && row);
    return [...groups.values()].map((list) => ({ members, ports, list }));
  }),
);
if (setups.length === 0) refuse(`--only ${values.only} matches no row; bench/matrix.ts lists them`);

function etcd35(): Program | undefined {
  const folder = toolFolder("etcd35");
  return folder === undefined ? undefined : { name: "etcd", command: [join(folder, "etcd")] };
}

const withApi = ({ name, command }: Program): Program => ({
  name,
  command: values.v2 ? [...command, "--enable-v2"] : command,
});

function aboutThisRun(oracle: Program, subject: Program): About {
  return {
    when: new Date().toISOString(),
    a: oracle.name,
    b: subject.name,
    versions: [etcdVersion(oracle), quoinVersion()],
    machine: machine(),
    cores: cpus().length,
    disk: outputOf("df", "--output=fstype,source", tmpdir()).split("\n").at(-1)?.trim() ?? "",
    loadBefore: loadavg()[0] ?? 0,
    sizes,
    seconds,
    headlineSeconds,
    rounds,
  };
}

async function runAll(): Promise<Run> {
  const folder = toolFolder("bench");
  const oracle = values.v2 ? etcd35() : etcd();
  await using stack = new AsyncDisposableStack();
  const [built, ...others] = await buildServers(values, stack);
  const subject = values.subject === "quoin" ? built : programNamed(values.subject);
  if (folder === undefined || oracle === undefined || subject === undefined) {
    console.error("bench: building the load generator and etcd needs Go");
    process.exit(2);
  }
  const about = aboutThisRun(oracle, subject);
  const subjects: Subject[] = [
    { program: withApi(oracle), label: "A" },
    { program: withApi(subject), label: "B" },
    ...others.map((other) => ({ program: withApi(other), label: other.name })),
  ];
  const began = performance.now();
  const minutes = (): number => (performance.now() - began) / 60_000;
  const load = { tool: join(folder, "bench"), sizes, seconds, warmupSeconds };
  const plan = { load, headlineSeconds, rounds, isLate: () => minutes() > Number(values.minutes) };
  const samples: Sample[] = [];
  for (const { members, ports, list } of setups) {
    const hasOthers = values.only !== "" || values.v2 || list.some((row) => row.isHeadline);
    const measured = hasOthers ? subjects : subjects.slice(0, 2);
    console.error(`${members} member(s), after ${minutes().toFixed(1)} min`);
    try {
      samples.push(...(await measureRows(measured, members, ports, list, plan)));
    } catch (error) {
      const failure = messageOf(error);
      console.error(`  clusters of ${members}: FAILED: ${failure}`);
      const about = { program: "A", round: 1, members, failure } as const;
      samples.push(...list.map((row) => ({ ...about, name: row.name })));
    }
  }
  return { about: { ...about, minutes: minutes() }, samples };
}

exitOnSignals();

const run =
  values.from === undefined
    ? await runAll()
    : (JSON.parse(readFileSync(values.from, "utf8")) as Run);
const text = report(run, rows);
if (values.from === undefined) {
  mkdirSync(out, { recursive: true });
  const json = `${JSON.stringify(run, null, 2)}\n`;
  const stamp = run.about.when.replaceAll(/[:.]/g, "-");
  for (const name of ["latest", `run-${stamp}`]) writeFileSync(join(out, `${name}.json`), json);
  writeFileSync(join(out, "latest.txt"), text);
}
console.log(text);
console.log(`raw figures: ${values.from ?? join(out, "latest.json")}`);
if (values.docs) record({ rates: ratesTable(run, rows) });
if (run.samples.some((sample) => sample.failure !== undefined)) process.exitCode = 1;
