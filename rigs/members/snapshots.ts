// Saves and restores snapshots with the programs that users have.

import assert from "node:assert/strict";
import { join } from "node:path";
import { execute } from "../commands.ts";
import { launchers } from "../programs.ts";
import { type Member, toolFolder } from "./member.ts";

async function snapshot(program: string, ...args: string[]): Promise<string> {
  const { code, output } = await execute([program, "snapshot", ...args]);
  assert.equal(code, 0, output);
  return output;
}

export const saveSnapshot = (from: Member, file: string, ...flags: string[]): Promise<string> =>
  snapshot(
    ...([join(launchers, "etcdctl"), "save", file, `--endpoints=${from.endpoint}`] as const),
    ...["--dial-timeout=60s", "--command-timeout=60s", ...flags],
  );

/** `release` is "quoin" or a folder of e2e/tools. Returns the tool's output. */
export function restoreMember(
  { dataDir, name, peerUrl }: Member,
  cluster: readonly Member[],
  file: string,
  release = "quoin",
  ...flags: string[]
): Promise<string> {
  const folder = release === "quoin" ? launchers : toolFolder(release)!;
  return snapshot(
    join(folder, release === "etcd34" ? "etcdctl" : "etcdutl"),
    ...["restore", file, `--data-dir=${dataDir}`, `--name=${name}`],
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${cluster.map((it) => `${it.name}=${it.peerUrl}`)}`,
    ...flags,
  );
}
