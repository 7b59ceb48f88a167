// Who plays which part. A row is a folder with programs called etcd, etcdctl and etcdutl.

import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";

interface Row {
  /** Heading of its column. */
  title: string;
  server: "quoin" | "etcd";
  tools: "quoin" | "etcd";
}

/** By the name that the command line takes. `real` is the yardstick, not a claim. */
export const rows = {
  server: { title: "Quoin's server, etcd's tools", server: "quoin", tools: "etcd" },
  tools: { title: "etcd's server, Quoin's tools", server: "etcd", tools: "quoin" },
  all: { title: "all Quoin", server: "quoin", tools: "quoin" },
  real: { title: "all etcd", server: "etcd", tools: "etcd" },
} as const satisfies Record<string, Row>;

export type RowName = keyof typeof rows;

export function isRowName(name: string): name is RowName {
  return Object.hasOwn(rows, name);
}

/** Makes the row's folder of links below `folder`; `quoin` and `etcd` hold the programs. */
export function linkPrograms(
  folder: string,
  name: RowName,
  programs: { quoin: string; etcd: string },
): string {
  const row = rows[name];
  const target = join(folder, name);
  mkdirSync(target);
  symlinkSync(join(programs[row.server], "etcd"), join(target, "etcd"));
  for (const tool of ["etcdctl", "etcdutl"]) {
    symlinkSync(join(programs[row.tools], tool), join(target, tool));
  }
  return target;
}
