// Tests the exit codes and signals that systemd, a shell or the operator sees when a member ends.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { mayMount } from "../../../rigs/machine/may-mount.ts";
import { onlyChildOf } from "../../../rigs/machine/proc.ts";
import { createMembers, type Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";

const canIsolate = mayMount();
const etcd = join(launchers, "etcd");

/** Starts members and waits until they serve. `stack` removes their directory. */
async function serving(
  stack: AsyncDisposableStack,
  program: Program,
  count: number,
): Promise<readonly Member[]> {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const members = await createMembers(program, folder, count);
  for (const member of members) stack.use(member).start();
  for (const member of members) await member.ready();
  return members;
}

const untilEnded = (member: Member): Promise<unknown> =>
  until(`${member.name} to end; its log: ${member.logFile}`, () => !member.running, 120);

test("a member dies by the signal that stops it, and goes on after those that etcd ignores", async () => {
  await using stack = new AsyncDisposableStack();
  // Simulates a start from a terminal that is then closed.
  const nohup: Program = { name: "nohup", command: ["nohup", etcd] };
  const [member] = (await serving(stack, nohup, 1)) as [Member];
  for (const signal of ["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGALRM"] as const) member.signal(signal);
  await member.ready();
  member.signal("SIGTERM");
  await untilEnded(member);
  assert.equal(member.killedBy, "SIGTERM", member.logTail());
  assert.match(member.logTail(), /closed etcd server/);
  member.start();
  await member.ready();
  member.signal("SIGQUIT");
  await untilEnded(member);
  assert.equal(await member.ended(), 2, member.logTail());
});

test("the first process of a container exits 0 after SIGTERM", {
  skip: canIsolate ? false : "needs root and unshare",
}, async () => {
  await using stack = new AsyncDisposableStack();
  const isolated = ["unshare", "--pid", "--fork", "--kill-child", ...quoin.command] as const;
  const [member] = (await serving(stack, { name: "isolated", command: isolated }, 1)) as [Member];
  process.kill(onlyChildOf(member.pid), "SIGTERM");
  await untilEnded(member);
  assert.equal(await member.ended(), 0, member.logTail());
});

test("a member that is removed exits 0; one that starts on removed data exits 71", async () => {
  await using stack = new AsyncDisposableStack();
  const [first, second, third] = (await serving(stack, quoin, 3)) as [Member, Member, Member];
  using client = first.client();
  const remove = async (member: Member): Promise<void> => {
    await until(`${member.name} to be removed`, async () => {
      const { members } = await client.cluster.memberList();
      const found = members.find(({ name }) => name === member.name);
      if (found === undefined) return true;
      await client.cluster.memberRemove(found.id);
      return false;
    });
  };

  // The removal is not in this member's data, so it learns of it from its peers.
  await third.stop("SIGKILL");
  await remove(third);
  third.start();
  await untilEnded(third);
  assert.equal(await third.ended(), 71, third.logTail());

  await remove(second);
  await untilEnded(second);
  assert.equal(await second.ended(), 0, second.logTail());
  second.start();
  await untilEnded(second);
  assert.equal(await second.ended(), 71, second.logTail());
});

/** Runs a member that fails to start. Returns its exit code and the error of its fatal line. */
function refusal(dataDir: string, prefix: readonly string[] = [], flags: readonly string[] = []) {
  const command = [...prefix, ...quoin.command, "--data-dir", dataDir, ...flags];
  const { status, stderr } = spawnSync(command[0] as string, command.slice(1), {
    encoding: "utf8",
  });
  const errors = stderr.split("\n").filter((line) => line.startsWith('{"level":"fatal"'));
  return { status, error: String(JSON.parse(errors.at(-1) ?? "{}").error) };
}

test("a data directory that cannot be made ends the start with the cause", () => {
  const { status, error } = refusal("/proc/quoin/data");
  assert.match(
    error,
    /^cannot access data directory: mkdir \/proc\/quoin: no such file or directory/,
  );
  assert.equal(status, 1);
});

test("a member that may not write its volume exits as one without data only if it has none", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  const modes = { empty: 0o555, "used/data": 0o555, "closed/data": 0o700, closed: 0o000 };
  for (const name of Object.keys(modes)) mkdirSync(join(folder, name), { recursive: true });
  for (const [name, mode] of Object.entries(modes)) chmodSync(join(folder, name), mode);
  t.after(() => {
    chmodSync(join(folder, "closed"), 0o700);
    rmSync(folder, { recursive: true, force: true });
  });
  // Without its capabilities, root obeys the modes too.
  const asUser =
    process.getuid?.() === 0
      ? ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all"]
      : [];
  const joining = "--initial-cluster-state=existing";
  for (const [volume, flags, expected] of [
    ["empty", [joining], 70],
    ["empty", [], 1],
    ["empty", [joining, `--wal-dir=${join(folder, "used")}`], 1],
    ["used", [joining], 1],
    ["closed", [joining], 1],
  ] as const) {
    const { status, error } = refusal(join(folder, volume, "data"), asUser, flags);
    assert.match(error, /^cannot access data directory: .*permission denied/);
    assert.equal(status, expected, `${volume} ${flags}`);
    assert.equal(/mount it/.test(error), expected === 70);
  }
});

test("a read-only disk ends the start with the cause", {
  skip: canIsolate ? false : "needs root and unshare",
}, (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const script =
    'mount -t tmpfs none "$0" && mkdir "$0/made" && mount -o remount,ro "$0" && exec "$@"';
  const readOnly = ["unshare", "--mount", "sh", "-c", script, folder];
  for (const [name, call] of [
    ["new", "mkdir"],
    ["made", "open"],
  ] as const) {
    const { status, error } = refusal(join(folder, name), readOnly);
    assert.match(
      error,
      new RegExp(`^cannot access data directory: ${call} .*: read-only file system`),
    );
    assert.equal(status, 1);
  }
});
