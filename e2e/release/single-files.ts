// Checks of the single-file programs. `folder` holds those of a tarball.

import assert from "node:assert/strict";
import { chownSync, mkdirSync, readdirSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import type { Architecture } from "../../rigs/machine/architectures.ts";
import { createMembers, type Member } from "../../rigs/members/member.ts";
import { until } from "../../rigs/until.ts";
import { execute } from "../rig/commands.ts";

export type Command = [string, ...string[]];
const user = 65532;
export const onThread = ["--quoin-client-threads=1", "--quoin-main-thread-connections=0"];

export async function newMember(
  command: Command,
  folder: string,
  ...flags: string[]
): Promise<Member> {
  const [member] = await createMembers({ name: "single file", command }, folder, 1, flags);
  return member!;
}

/** Runs a program in a root that has only the programs, /proc and a writable /data. */
export function alone(folder: string, { cpu, triple }: Architecture, program: string): Command {
  // The emulator needs the host's files. Those include no linker for the other architecture.
  if (cpu !== process.arch)
    return ["env", "-C", folder, `qemu-${triple.split("-")[0]}`, `./${program}`];
  return [
    "unshare",
    `--root=${folder}`,
    "--mount-proc",
    `--setuid=${user}`,
    `--setgid=${user}`,
    `/${program}`,
  ];
}

/** Writes, saves a snapshot, restores it and reads. That uses RocksDB, crc32, xxhash and bcrypt. */
export async function checkAlone(
  folder: string,
  architecture: Architecture,
  version: string,
): Promise<void> {
  for (const name of ["proc", "data"]) mkdirSync(join(folder, name));
  chownSync(join(folder, "data"), user, user);
  const command = (program: string) => alone(folder, architecture, program);
  const run = (program: string, args: string) => execute([...command(program), ...args.split(" ")]);
  const ctl = ({ endpoint }: Member, args: string) =>
    run("etcdctl", `--endpoints=${endpoint} --dial-timeout=60s --command-timeout=60s ${args}`);

  const about = await run("etcd", "--version");
  assert.ok(about.includes(`Quoin Version: ${version}\n`), about);
  assert.ok(about.includes(`linux/${architecture.name}\n`), about);
  assert.equal(await run("quoin", "version"), `quoin ${version}\n`);

  await using first = await newMember(
    command("etcd"),
    folder,
    "--data-dir=data/first",
    ...onThread,
  );
  first.start();
  await first.ready(300_000);
  assert.equal(await ctl(first, "put greeting hello"), "OK\n");
  assert.equal(await ctl(first, "user add alice:secret"), "User alice created\n");
  await ctl(first, "snapshot save data/snapshot.db");
  await first.stop();
  assert.equal(first.killedBy, "SIGTERM");
  assert.match(first.logTail(1000), /started a client thread/);
  assert.doesNotMatch(first.logTail(1000), /client thread failed/);
  for (const line of first.logTail(1000).split("\n"))
    assert.match(line, /^\{"/, "only JSON is logged");

  await using second = await newMember(command("etcd"), folder, "--data-dir=data/second");
  const peers = `--initial-cluster=m1=${second.peerUrl} --initial-advertise-peer-urls=${second.peerUrl}`;
  await run(
    "etcdutl",
    `snapshot restore data/snapshot.db --data-dir=data/second --name=m1 ${peers}`,
  );
  second.start();
  await second.ready(300_000);
  assert.equal(await ctl(second, "get greeting"), "greeting\nhello\n");
}

/** Checks what bin/quoin does for the other ways to install. It damages etcdutl. */
export async function checkAsService(folder: string): Promise<void> {
  const command: Command = ["env", `NOTIFY_SOCKET=${folder}/absent`, "nohup", join(folder, "etcd")];
  await using member = await newMember(command, join(folder, "service"), "--enable-v2");
  member.start();
  await member.ready();
  // This error comes from sendto(), so koffi was loaded.
  await until("the notification", () => /notify systemd.*"ENOENT"/.test(member.logTail()));
  const tasks = `/proc/${member.pid}/task`;
  const threads = readdirSync(tasks).map((id) => readFileSync(`${tasks}/${id}/comm`, "utf8"));
  assert.ok(threads.filter((name) => name === "libuv-worker\n").length >= 16, threads.join(""));
  member.signal("SIGHUP");

  const ctl = (env: NodeJS.ProcessEnv, ...args: string[]) =>
    execute([join(folder, "etcdctl"), `--endpoints=${member.endpoint}`, ...args], "", env);
  const child = [
    "lock",
    "name",
    "--",
    "sh",
    "-c",
    "echo [$LD_PRELOAD$QUOIN_LD_PRELOAD$QUOIN_KOFFI_FD$MALLOC_ARENA_MAX]",
  ];
  assert.equal(await ctl({}, ...child), "[]\n");
  assert.equal(await ctl({ LD_PRELOAD: "libm.so.6" }, ...child), "[libm.so.6]\n");
  assert.equal(await ctl({ ETCDCTL_API: "2" }, "set", "/greeting", "hello"), "hello\n");
  const quoin: Command = [join(folder, "quoin"), "ctl", `--endpoints=${member.endpoint}`];
  const options = child.with(-1, "echo [$NODE_OPTIONS$QUOIN_NODE_OPTIONS$MALLOC_ARENA_MAX]");
  assert.equal(
    await execute([...quoin, ...options], "", { NODE_OPTIONS: "--no-warnings" }),
    "[--no-warnings]\n",
  );

  truncateSync(join(folder, "etcdutl"), 50_000_000);
  await assert.rejects(execute([join(folder, "etcdutl"), "version"]), /file is incomplete/);
}
