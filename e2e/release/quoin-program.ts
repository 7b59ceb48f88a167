// Checks of the single-file quoin: each command that needs a library, an addon, a thread or a child.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { S3Server } from "../../rigs/storage/s3-server.ts";
import { TraceCollector } from "../../rigs/trace-collector.ts";
import { NotYet, until } from "../../rigs/until.ts";
import { execute } from "../rig/commands.ts";
import { type Command, newMember, onThread } from "./single-files.ts";

/** `command` starts quoin with `folder` as its root, in which it can write to /data. */
export async function checkQuoin(t: TestContext, command: Command, folder: string): Promise<void> {
  // Node opens this file as a child's input.
  mkdirSync(join(folder, "dev"));
  writeFileSync(join(folder, "dev/null"), "");
  await using collector = await TraceCollector.start();
  await using s3 = await S3Server.start();
  await s3.createBucket("backups");
  const tracing = [...collector.flags, "--distributed-tracing-sampling-rate=1000000"];
  const flags = ["--data-dir=data/quoin", ...onThread, ...tracing];
  await using member = await newMember([...command, "server"], join(folder, "logs"), ...flags);
  member.start();
  await member.ready();
  const { run, start } = runner(command, {
    ...s3.env,
    AWS_EC2_METADATA_DISABLED: "true",
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    TMPDIR: "/data",
  });
  const at = `--endpoints=${member.endpoint}`;
  const identity = await generateX25519Identity();
  writeFileSync(join(folder, "identity"), identity);
  const storage = `s3://backups/a --s3-endpoint=${s3.endpoint} --identity-file=identity`;
  await run(`ctl put greeting hello ${at}`);

  await t.test("the server has a client thread, and sends spans", async () => {
    await until("a span", () => collector.spans.some(({ name }) => name.endsWith("KV/Put")));
    assert.match(member.logTail(1000), /started a client thread/);
  });

  await t.test(
    "an encrypted backup in S3 passes a trial restore, and undoes a delete",
    async () => {
      const key = await identityToRecipient(identity);
      await run(`backup save ${storage} ${at} --encrypt-to=${key} --verify=Restore`);
      assert.ok((await s3.keys("backups")).some((it) => it.endsWith(".db.zst.age")));
      await run(`ctl del greeting ${at}`);
      await run(`undo --all --to=backup:newest --apply --storage=${storage} ${at}`);
      assert.equal(await run(`ctl get greeting ${at}`), "greeting\nhello\n");
    },
  );

  await t.test("the archiver takes a base, which can be restored", async () => {
    await using archiver = start(`backup archive /data/archive ${at}`);
    await archiver.logs("took a base");
    await run("backup restore /data/archive --data-dir=data/restored");
  });

  await t.test("top shows the client", async () => {
    await until("a row", async () => (await run(`top --span=5m ${at}`)).includes("127.0.0.1"));
  });

  for (const kind of ["gateway", "grpc-proxy"]) {
    await t.test(`the ${kind} passes a request on`, async () => {
      const address = `127.0.0.1:${await freePorts(1)}`;
      const own = kind === "gateway" ? "" : ` --advertise-client-url=${address}`;
      await using _proxy = start(`server ${kind} start --listen-addr=${address} ${at}${own}`);
      assert.equal(await run(`ctl put through ${kind} --endpoints=${address}`), "OK\n");
    });
  }
}

function runner([program, ...first]: Command, env: NodeJS.ProcessEnv) {
  const args = (line: string): string[] => [...first, ...line.split(" ")];
  return {
    run: (line: string) => execute([program, ...args(line)], "", env),
    start(line: string) {
      const child = spawn(program, args(line), { env: { ...process.env, ...env } });
      const ended = once(child, "exit");
      let log = "";
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (log += text));
      return {
        logs: (text: string) =>
          until(text, () => log.includes(text) || Promise.reject(new NotYet(log)), 120),
        async [Symbol.asyncDispose]() {
          child.kill("SIGKILL");
          await ended;
        },
      };
    },
  };
}
