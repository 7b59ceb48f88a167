// The time and CPU of many kinds of requests and commands, each with a small and a large input, beside etcd.
//
//   npm run bench -- breadth [--only REGEXP] [--seconds 0.5] [--docs] [--commit HASH]... [--checkout FOLDER]...
//
// --only matches "GROUP: OPERATION, small" or "GROUP: OPERATION, large". The exit code is 1 if a row fails.

import { join } from "node:path";
import { etcd, toolFolder } from "../../rigs/members/member.ts";
import { buildOptions, buildServers } from "../builds.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  parseFlags,
  pattern,
  positive,
  quoinVersion,
  refuse,
} from "../processes.ts";
import { record } from "../summary.ts";
import { breadthTable, cellsOf } from "./report.ts";
import { type MeasuredRow, measureRows, rows } from "./rows.ts";

const { values } = parseFlags({
  options: {
    ...buildOptions,
    only: { type: "string", default: "" },
    seconds: { type: "string", default: "0.5" },
    docs: { type: "boolean", default: false },
  },
});
if (values.docs && values.only !== "")
  refuse("--docs rewrites the whole table; run it without --only");
const only = pattern("--only", values.only);
const chosen = rows.filter(({ name }) => only.test(name));
if (chosen.length === 0) refuse(`--only matches none of:\n${rows.map((it) => it.name).join("\n")}`);
const seconds = positive("--seconds", values.seconds);
const tool = join(toolFolder("bench") ?? refuse("the load generator needs Go"), "bench");
const rival = etcd() ?? refuse("building etcd needs Go");

exitOnSignals();
await using builds = new AsyncDisposableStack();
const [quoin, ...others] = await buildServers(values, builds);
const settings = { tool, seconds, commandServer: rival };
const all: MeasuredRow[] = [];
for await (const measured of measureRows(chosen, [quoin, rival, ...others], settings)) {
  console.error(cellsOf(measured).join("; "));
  if (measured.costs.includes("failed")) process.exitCode = 1;
  all.push(measured);
}
const text = [
  breadthTable(["Quoin", "etcd", ...others.map(({ name }) => name)], all),
  `${[machine(), etcdVersion(rival), quoinVersion()].join("; ")}.`,
].join("\n\n");
console.log(text);
if (values.docs) record({ breadth: text });
