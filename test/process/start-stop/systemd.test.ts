// Tests a member's notifications to systemd (Type=notify). Python provides the socket, because Node
// has no Unix datagram sockets.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isInPath } from "../../../rigs/commands.ts";
import { createMembers, type Member, quoin } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";

const script = `import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1].replace("@", "\\0", 1))
print("bound", flush=True)
while True: print(s.recv(999).decode(), flush=True)`;

/** Listens like a service manager and collects the notifications. */
async function listenAt(address: string): Promise<{ heard: string[]; process: ChildProcess }> {
  const child = spawn("python3", ["-c", script, address], { stdio: ["ignore", "pipe", "inherit"] });
  const heard: string[] = [];
  child.stdout.on("data", (chunk: Buffer) => {
    heard.push(
      ...chunk
        .toString()
        .split("\n")
        .filter((line) => line !== ""),
    );
  });
  await once(child.stdout, "data");
  return { heard, process: child };
}

test("a member tells its service manager when it serves, that it is not stuck, and when it stops", {
  skip: isInPath("python3") ? false : "needs python3",
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  // The second address is an abstract socket name, as used in containers.
  for (const address of [join(folder, "notify"), `@quoin-test-${process.pid}`]) {
    const manager = await listenAt(address);
    stack.defer(() => void manager.process.kill("SIGKILL"));
    const variables = [`NOTIFY_SOCKET=${address}`, "WATCHDOG_USEC=200000"];
    const command = ["env", ...variables, ...quoin.command] as const;
    const served = join(folder, address.startsWith("@") ? "abstract" : "path");
    const [member] = (await createMembers({ name: "notify", command }, served, 1)) as [Member];
    stack.use(member).start();
    await until("READY=1 and the watchdog, twice", () => manager.heard.length >= 4, 60);
    assert.deepEqual(manager.heard.slice(0, 4), ["bound", "READY=1", "WATCHDOG=1", "WATCHDOG=1"]);
    await member.ready();
    await member.stop("SIGTERM", 60_000);
    await until("STOPPING=1", () => manager.heard.includes("STOPPING=1"));
    assert.match(member.logTail(), /successfully notified init daemon/);
  }
});

test("a socket of the service manager that is not there does not keep a member from serving", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const command = ["env", `NOTIFY_SOCKET=${join(folder, "none")}`, ...quoin.command] as const;
  const [member] = (await createMembers({ name: "notify", command }, folder, 1)) as [Member];
  stack.use(member).start();
  await member.ready();
  await until("the warning", () =>
    /failed to notify systemd for readiness.*ENOENT/.test(member.log()),
  );
});
