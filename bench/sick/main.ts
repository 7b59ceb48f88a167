// What clients see while one of three members has a hung or a slow disk, beside etcd. It needs root.
//
//   npm run bench -- sick [--only REGEX] [--no-etcd] [--docs] [--idle-seconds 0]
//   npm run bench -- sick --calm-minutes N
//
// Both take [--secure] [--preload-mb N] [--flag=--FLAG-FOR-QUOIN]...
// The exit code is 1 if Quoin misses an aim or raises a false alarm.

import { join } from "node:path";
import { obstacle } from "../../rigs/machine/loop-disk.ts";
import { etcd, type Program, toolFolder } from "../../rigs/members/member.ts";
import { table } from "../markdown.ts";
import { messageOf } from "../pair.ts";
import {
  etcdVersion,
  exitOnSignals,
  machine,
  parseFlags,
  pattern,
  quoinVersion,
  refuse,
  shipped,
} from "../processes.ts";
import { record } from "../summary.ts";
import { staysCalm } from "./calm.ts";
import { type Cell, columns, type Scene, scenesOf } from "./scenes.ts";
import type { Setup } from "./stage.ts";

const { values } = parseFlags({
  allowNegative: true,
  options: {
    only: { type: "string", default: "" },
    etcd: { type: "boolean", default: true },
    docs: { type: "boolean", default: false },
    secure: { type: "boolean", default: false },
    flag: { type: "string", multiple: true, default: [] },
    "preload-mb": { type: "string", default: "0" },
    "idle-seconds": { type: "string", default: "0" },
    "calm-minutes": { type: "string", default: "0" },
  },
});

function numberOf(flag: "preload-mb" | "idle-seconds" | "calm-minutes", most: number): number {
  const number = Number(values[flag]);
  if (Number.isInteger(number) && number >= 0 && number <= most) return number;
  return refuse(`--${flag} takes a whole number from 0 to ${most}`);
}

const preloadMb = numberOf("preload-mb", 6000);
const idleSeconds = numberOf("idle-seconds", 5);
const calmMinutes = numberOf("calm-minutes", 1440);
const scenes = scenesOf(1000 * idleSeconds).filter(({ name }) =>
  pattern("--only", values.only).test(name),
);
if (scenes.length === 0)
  refuse(
    `--only matches none of: ${scenesOf(0)
      .map(({ name }) => name)
      .join("; ")}`,
  );
if (values.docs && (values.only !== "" || !values.etcd || calmMinutes > 0)) {
  refuse("--docs rewrites the whole table; run it without --only, --no-etcd and --calm-minutes");
}
const lack = obstacle();
if (lack) refuse(`this benchmark ${lack}`);
const tool = join(toolFolder("bench") ?? refuse("the load generator needs Go"), "bench");
const quoin: Program = { ...shipped, command: [...shipped.command, ...values.flag] };
const setupOf = (program: Program): Setup => ({
  program,
  tool,
  isSecure: values.secure,
  preloadMb,
});

async function measure(program: Program, { name, kind, run }: Scene): Promise<string[]> {
  const cells = await run(setupOf(program)).catch((error: unknown): Cell[] => {
    console.error(`${program.name}, ${name}: FAILED: ${messageOf(error)}`);
    return columns[kind].map(() => ({ text: "failed", isGood: false }));
  });
  const texts = cells.map(({ text }) => text);
  const missed = program === quoin ? columns[kind].filter((_, i) => !cells[i]!.isGood) : [];
  const verdict = missed.length > 0 ? `; MISSED: ${missed.join("; ")}` : "";
  console.error(`${program.name}, ${name}: ${texts.join(", ")}${verdict}`);
  if (missed.length > 0) process.exitCode = 1;
  return texts;
}

async function compare(): Promise<string> {
  const rival = values.etcd ? (etcd() ?? refuse("building etcd needs Go")) : undefined;
  const tables: string[] = [];
  for (const kind of ["hung", "slow"] as const) {
    // The slow disk is a preloaded library, which a Go program does not call.
    const other = kind === "hung" ? rival : undefined;
    const lines: string[][] = [];
    for (const scene of scenes.filter((it) => it.kind === kind)) {
      const ours = await measure(quoin, scene);
      const theirs = other && (await measure(other, scene));
      lines.push([
        scene.name,
        ...ours.map((text, i) => (theirs ? `${text} / ${theirs[i]}` : text)),
      ]);
    }
    if (lines.length > 0)
      tables.push(table([other ? "Quoin / etcd" : "Quoin", ...columns[kind]], lines));
  }
  const conditions = [
    machine(),
    rival && etcdVersion(rival),
    [quoinVersion(), ...values.flag].join(" "),
    values.secure && "TLS and a password",
    preloadMb > 0 && `${preloadMb} MB of data`,
    idleSeconds > 0 && `idle until ${idleSeconds} s after the hang`,
  ];
  return [...tables, `${conditions.filter(Boolean).join("; ")}.`].join("\n\n");
}

exitOnSignals();
if (calmMinutes > 0) process.exit((await staysCalm(setupOf(quoin), calmMinutes)) ? 0 : 1);
const text = await compare();
console.log(text);
if (values.docs) record({ sick: text });
