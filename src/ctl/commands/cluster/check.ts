// `etcdctl check`: the subcommands and their flags. The checks are in ../check.

import type { Command, FlagSpec, Subcommand } from "../../../cli/index.ts";

const loads = ["small", "medium", "large", "xLarge"] as const;

const flagsFor = (what: string): readonly FlagSpec[] => [
  {
    name: "load",
    type: "string",
    default: "s",
    usage: "size of the load: s(mall), m(edium), l(arge), xl or xLarge",
    values: loads,
  },
  {
    name: "prefix",
    type: "string",
    default: `/etcdctl-check-${what}/`,
    usage: "prefix of the test keys, which are deleted afterwards",
  },
  { name: "auto-compact", type: "bool", default: "false", usage: "compact afterwards" },
  { name: "auto-defrag", type: "bool", default: "false", usage: "defragment afterwards" },
];

const perf: Subcommand = {
  use: "perf [options]",
  short: "Writes for a minute and reports whether the cluster keeps up",
  flags: flagsFor("perf"),
  run: async (invocation) => (await import("../../check/perf.ts")).checkPerf(invocation),
};

const datascale: Subcommand = {
  use: "datascale [options]",
  short: "Measures how much memory the first endpoint's server needs for many keys",
  flags: flagsFor("datascale"),
  run: async (invocation) => (await import("../../check/datascale.ts")).checkDatascale(invocation),
};

export const check: Command = { use: "check <subcommand>", commands: [datascale, perf] };
