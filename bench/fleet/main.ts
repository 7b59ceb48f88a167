// Thousands of etcd's Go clients with little each, beside etcd. It needs root, for the memory limits.
//
//   npm run bench -- fleet [--only REGEXP] [--mbit 200] [--no-etcd]
//
// --only matches "SCENE: ROUTE". The exit code is 1 if Quoin ends, or fails an agent.

import { join } from "node:path";
import { etcd, type Program, toolFolder } from "../../rigs/members/member.ts";
import { table } from "../markdown.ts";
import {
  exitOnSignals,
  machine,
  parseFlags,
  pattern,
  positive,
  refuse,
  shipped,
} from "../processes.ts";
import { type Outcome, play, routes, scenes } from "./scenes.ts";

const { values } = parseFlags({
  allowNegative: true,
  options: {
    only: { type: "string", default: "" },
    mbit: { type: "string", default: "200" },
    etcd: { type: "boolean", default: true },
  },
});

const rows = scenes
  .flatMap((scene) => routes.map((route) => ({ scene, route, name: `${scene.name}: ${route}` })))
  .filter(({ name }) => pattern("--only", values.only).test(name));
if (rows.length === 0) refuse(`--only matches none of: ${scenes.map((it) => it.name).join("; ")}`);
const mbit = positive("--mbit", values.mbit);
const tool = join(toolFolder("bench") ?? refuse("the load generator needs Go"), "bench");
const rival = values.etcd ? (etcd() ?? refuse("building etcd needs Go")) : undefined;

const textOf = (outcome: Outcome): string =>
  outcome.kind === "ended"
    ? outcome.kills > 0
      ? "killed for memory"
      : "failed"
    : `${outcome.failed} failed, ${outcome.peakMiB} MiB, ${outcome.seconds} s`;

exitOnSignals();
const lines: string[][] = [];
for (const { name, scene, route } of rows) {
  const cell = async (program: Program): Promise<string> => {
    const outcome = await play({ scene, route, program, tool, mbit });
    const error = outcome.kind === "served" ? outcome.lastError : "";
    console.error(`${name}, ${program.name}: ${textOf(outcome)} ${error ?? ""}`);
    if (program === shipped && error !== undefined) process.exitCode = 1;
    return textOf(outcome);
  };
  const own = await cell(shipped);
  // etcd has no client threads.
  lines.push([name, own, rival === undefined || route === "thread" ? "" : await cell(rival)]);
}
console.log(`${table(["scene", "Quoin", "etcd"], lines)}\n\n${machine()}`);
