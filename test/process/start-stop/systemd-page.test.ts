// Runs the commands of docs/systemd.md. Each machine is a temporary folder and a loopback address,
// and the test starts the units' commands in the place of systemd.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isInPath } from "../../../rigs/commands.ts";
import { Page, Shell } from "../../../rigs/manual-page.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { launchers } from "../../../rigs/programs.ts";
import { until } from "../../../rigs/until.ts";

const page = new Page("docs/systemd.md");
const [clientPort, peerPort] = await freePorts(2);
const needs = (program: string): string | false => !isInPath(program) && `needs ${program}`;

class Machine implements Disposable {
  readonly name: string;
  readonly shell: Shell;
  /** Stands for the machine's root directory. */
  readonly root: string;

  constructor(n: number) {
    this.name = `m${n}`;
    const PATH = `${launchers}:${process.env["PATH"]}`;
    this.shell = new Shell({ PATH, NAME: this.name, ADDRESS: `127.0.0.1${n}` });
    this.root = this.shell.folder;
    for (const folder of ["etc/quoin", "etc/systemd/system", "var/tmp"]) {
      mkdirSync(join(this.root, folder), { recursive: true });
    }
  }

  /** Runs the page's commands under `heading`, with this machine's paths, addresses and ports. */
  follow(heading: string, variables = ""): Promise<string> {
    const script = page
      .commands(heading)
      // On loopback, a peer's connection comes from 127.0.0.1.
      .replace(/(?<=serverAuth,clientAuth .*IP:\S+)$/m, ",IP:127.0.0.1")
      .replaceAll("10.0.0.", "127.0.0.")
      .replaceAll(":2379", `:${clientPort}`)
      .replaceAll(":2380", `:${peerPort}`)
      // Every absolute path is moved, so that no command reaches the real /etc or /var.
      .replace(/(?<=[\s=>"'])\/(?!CN=)(usr\/local\/bin\/)?/g, (_, isProgram) =>
        isProgram ? `${launchers}/` : `${this.root}/`,
      );
    return this.shell.run(`cd ${this.root}\n${variables}\n${script}`);
  }

  /** A script that does what the service's StateDirectory, EnvironmentFile and ExecStart say. */
  service(name: string): string {
    const unit = readFileSync(join(this.root, "etc/systemd/system", `${name}.service`), "utf8");
    const setting = (key: string): string | undefined =>
      new RegExp(`^${key}=(.*)`, "m").exec(unit.replaceAll("\\\n", ""))?.[1];
    const variables = setting("EnvironmentFile");
    return [
      `mkdir -p ${this.root}/var/lib/${setting("StateDirectory")}`,
      variables === undefined ? "" : `set -a; . ${variables}`,
      `exec ${setting("ExecStart")}`,
    ].join("\n");
  }

  [Symbol.dispose](): void {
    this.shell[Symbol.dispose]();
  }
}

/** Starts the members and waits until each is healthy. Disposal stops them. */
async function startMembers(machines: readonly Machine[]): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  let log = "";
  for (const machine of machines) {
    const member = spawn("bash", ["-ec", machine.service("quoin")], { stdio: "pipe" });
    const exit = once(member, "exit");
    member.stderr.on("data", (chunk: Buffer) => {
      log += chunk.toString();
    });
    stack.defer(async () => {
      member.kill("SIGKILL");
      await exit;
    });
  }
  const readyCount = (): number => log.match(/ready to serve client requests/g)?.length ?? 0;
  await until("the members to serve", () => readyCount() === machines.length, 120).catch(
    (cause) => {
      throw new Error(log, { cause });
    },
  );
  return stack.move();
}

test("systemd accepts the units", { skip: needs("systemd-analyze") }, async () => {
  using machine = new Machine(1);
  await machine.follow("3. Configure the members");
  await machine.follow("4. Configure the backups");
  const verify = `systemd-analyze verify ${machine.root}/etc/systemd/system/*`;
  // An unknown setting gives only a warning, which names the unit.
  assert.doesNotMatch(await machine.shell.run(verify), /quoin/);
});

test("three members serve with TLS, and return from the timer's backup", {
  skip: needs("openssl"),
}, async () => {
  using stack = new DisposableStack();
  const machines = [1, 2, 3].map((n) => stack.use(new Machine(n)));
  const [first] = machines as [Machine];
  await first.follow("1. Create the certificates");
  for (const machine of machines) {
    cpSync(join(first.root, machine.name), join(machine.root, "etc/quoin"), { recursive: true });
    await machine.follow("3. Configure the members");
  }
  await first.follow("4. Configure the backups");

  {
    await using _members = await startMembers(machines);
    const output = await first.follow("5. Start");
    assert.equal(output.match(/is healthy/g)?.length, 3, output);
    const stranger = "ETCDCTL_CERT= ETCDCTL_KEY= etcdctl --command-timeout=1s get greeting";
    await assert.rejects(first.shell.run(stranger), /Error: context deadline exceeded/);
    await first.shell.run(first.service("quoin-backup"));
    await first.shell.run("etcdctl put night second");
    await first.shell.run(first.service("quoin-backup"));
    await first.shell.run("etcdctl put greeting 'written after the backup'");
  }

  const backups = join(first.root, "var/lib/quoin-backups");
  for (const machine of machines)
    await machine.follow("Restore", `BACKUPS=${backups} TOKEN=orders-2`);
  await using _members = await startMembers(machines);
  const fields = await first.shell.run("etcdctl get '' --prefix -w fields");
  assert.match(fields, /"Value" : "hello".*"Value" : "second"/s);
  assert.match(fields, /"Revision" : 100000000\d/);
  assert.deepEqual(page.unusedHeadings(), []);
});
