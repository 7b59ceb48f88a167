import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { mayMount } from "../../rigs/machine/may-mount.ts";
import { BackupError } from "../../src/backup/errors.ts";
import { DirectoryDestination } from "../../src/backup/storage/directory/directory.ts";
import type { Destination } from "../../src/backup/types.ts";

const key = "shop/orders/20260501T000000Z-00000001.db";
const mebibyte = Buffer.alloc(1 << 20, 7);

function folder(t: TestContext): string {
  const path = fs.mkdtempSync(join(tmpdir(), "quoin-directory-"));
  t.after(() => fs.rmSync(path, { recursive: true, force: true }));
  return path;
}

const opened = (directory: string, signal?: AbortSignal): Destination =>
  new DirectoryDestination({ kind: "directory", directory, uri: "pvc://claim/a" }, signal);

async function put(destination: Destination, at: string, text: string): Promise<void> {
  const writer = await destination.create(at, { sizeBytes: text.length });
  await writer.write(Buffer.from(text));
  await writer.commit();
}

async function textOf(destination: Destination, at: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of destination.read(at)) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

async function keysOf(destination: Destination, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const object of destination.list(prefix)) keys.push(object.key);
  return keys;
}

/** Names of all files below, unfinished ones too. */
const filesIn = (path: string): string[] =>
  fs
    .readdirSync(path, { recursive: true, withFileTypes: true })
    .filter((it) => !it.isDirectory())
    .map((it) => it.name);

const isError = (code: string, message: RegExp) => (error: unknown) =>
  error instanceof BackupError && error.code === code && message.test(error.message);

test("nothing is seen under a key before commit(), and then all of it", async (t) => {
  const root = folder(t);
  const destination = opened(join(root, "made", "when", "needed"));
  await assert.rejects(keysOf(destination, ""), isError("BucketMissing", /no folder pvc:/));
  const writer = await destination.create(key, { sizeBytes: 10 });
  await writer.write(Buffer.from("hello "));
  await writer.write(Buffer.from("world"));
  assert.deepEqual(await keysOf(destination, ""), []);
  await assert.rejects(textOf(destination, key), { code: "ArtifactMissing" });
  await writer.commit();
  assert.deepEqual(await keysOf(destination, ""), [key]);
  assert.equal(await textOf(destination, key), "hello world");
  assert.equal(filesIn(root).length, 1, "no unfinished file stays");
});

test("keys and links do not lead out of the folder", async (t) => {
  const outside = folder(t);
  const root = folder(t);
  fs.writeFileSync(join(outside, "secret"), "secret");
  fs.symlinkSync(outside, join(root, "link"));
  fs.symlinkSync(join(outside, "secret"), join(root, "file"));
  const destination = opened(root);
  for (const it of ["../x", "/etc/passwd", "a/../../x"]) {
    await assert.rejects(textOf(destination, it), { code: "InvalidConfig" });
    await assert.rejects(destination.create(it, { sizeBytes: 1 }), { code: "InvalidConfig" });
    await assert.rejects(destination.delete(it), { code: "InvalidConfig" });
  }
  const isLink = isError("InvalidConfig", /symbolic link/);
  await assert.rejects(textOf(destination, "file"), isLink);
  await assert.rejects(textOf(destination, "link/secret"), isLink);
  await assert.rejects(destination.create("link/x", { sizeBytes: 1 }), isLink);
  await assert.rejects(destination.create("link/new/x", { sizeBytes: 1 }), isLink);
  await assert.rejects(destination.writeSmall("link/x", mebibyte), isLink);
  await assert.rejects(destination.delete("link/secret"), isLink);
  await assert.rejects(destination.folders("link/"), isLink);
  assert.deepEqual(await destination.folders(""), []);
  assert.deepEqual(await keysOf(destination, ""), []);
  assert.deepEqual(fs.readdirSync(outside), ["secret"]);
});

const asRoot = { skip: process.getuid?.() !== 0 && "needs root" };
const service = 65531;

async function asUser(uid: number, gid: number, act: () => Promise<unknown>): Promise<void> {
  process.setegid?.(gid);
  process.seteuid?.(uid);
  try {
    await act();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(0);
  }
}

/** The distinct owners of all that is below the path, as uid:gid. */
function ownersIn(path: string): string[] {
  const names = fs.readdirSync(path, { recursive: true, encoding: "utf8" });
  const found = names.map((name) => fs.lstatSync(join(path, name)));
  return [...new Set(found.map(({ uid, gid }) => `${uid}:${gid}`))];
}

for (const [whose, uid, mode] of [
  ["a user's", service, 0o700],
  ["a group's", 0, 0o770],
] as const) {
  test(
    `what root stores in ${whose} folder, they can read, add to and delete`,
    asRoot,
    async (t) => {
      const root = folder(t);
      fs.chownSync(root, uid, service);
      fs.chmodSync(root, mode);
      await put(opened(root), key, "root's");
      const unfinished = await opened(root).create("shop/killed/x", { sizeBytes: 1 });
      assert.deepEqual(ownersIn(root), [`${uid}:${service}`]);
      await asUser(service, service, async () => {
        assert.equal(await textOf(opened(root), key), "root's");
        await put(opened(root), `${key}.gz`, "the service's");
        await opened(root).delete(key);
        assert.equal(await opened(root).sweep("shop/killed/", -60_000), 1);
      });
      await unfinished.abort();
    },
  );
}

test("root gives away no storage of its own, and nothing behind a link", asRoot, async (t) => {
  const root = folder(t);
  fs.chownSync(root, service, service);
  await put(opened(join(root, "new")), key, "secret");
  assert.deepEqual(ownersIn(root), ["0:0"]);

  // The link stays inside the storage, so it is followed.
  fs.symlinkSync("new", join(root, "link"));
  await put(opened(root), "link/more/x", "secret");
  assert.deepEqual(ownersIn(join(root, "new")), ["0:0"]);
});

test(
  "the owner of a folder with a file of root is told a command that helps",
  asRoot,
  async (t) => {
    const root = folder(t);
    fs.chownSync(root, service, service);
    fs.writeFileSync(join(root, "old"), "text", { mode: 0o600 });
    const read = (): Promise<string> => textOf(opened(root), "old");
    await asUser(service + 1, service, () => assert.rejects(read, { message: /^(?!.*chown)/ }));
    let advice = "";
    await asUser(service, service, async () => {
      advice = await read().catch(String);
    });
    execFileSync("sh", ["-c", `${/`(chown .*?)`/.exec(advice)?.[1]} ${root}`]);
    await asUser(service, service, async () => assert.equal(await read(), "text"));
  },
);

test("folders() needs its root, and reads no folder but the one asked for", async (t) => {
  const root = folder(t);
  await assert.rejects(opened(join(root, "missing")).folders(""), { code: "BucketMissing" });
  fs.chmodSync(root, 0o755);
  fs.mkdirSync(join(root, "lost+found"), 0);
  // Root ignores file permissions.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) process.seteuid?.(65534);
  try {
    assert.deepEqual(await opened(root).folders(""), ["lost+found/"]);
    await assert.rejects(opened(root).folders("lost+found/"), { code: "AccessDenied" });
  } finally {
    if (isRoot) process.seteuid?.(0);
    fs.chmodSync(join(root, "lost+found"), 0o700);
  }
});

test("sweep() removes unfinished files that are old, and nothing else", async (t) => {
  const root = folder(t);
  const destination = opened(root);
  await put(destination, key, "whole");
  const young = await destination.create(`${key}.gz`, { sizeBytes: 1 });
  const old = await destination.create(`${key}.zst`, { sizeBytes: 1 });
  await old.write(Buffer.from("x"));
  const unfinished = filesIn(root).filter((name) => name.startsWith(".quoin-part-"));
  assert.equal(unfinished.length, 2);
  const hourAgo = new Date(Date.now() - 3_600_000);
  const inFolder = (name: string) => join(root, "shop", "orders", name);
  const oldName = unfinished.find((name) => fs.statSync(inFolder(name)).size === 1) ?? "";
  fs.utimesSync(inFolder(oldName), hourAgo, hourAgo);
  for (const foreign of [".quoin-part-mine", "quoin-part-0123456789abcdef", ".hidden"]) {
    fs.writeFileSync(inFolder(foreign), "");
    fs.utimesSync(inFolder(foreign), hourAgo, hourAgo);
  }
  assert.equal(await destination.sweep("shop/other/", 600_000), 0);
  assert.equal(await destination.sweep("shop/orders/", 600_000), 1);
  assert.equal(filesIn(root).includes(oldName), false);
  assert.equal(filesIn(root).length, 5);
  await young.abort();
  await old.abort();
});

test("a process killed in the middle of writing leaves nothing to be seen; sweep() removes the rest", async (t) => {
  const root = folder(t);
  const program = `
    const { openDestination } = await import("${join(import.meta.dirname, "../../src/backup/storage/destination.ts")}");
    const destination = await openDestination({ kind: "directory", directory: ${JSON.stringify(root)} });
    const writer = await destination.create(${JSON.stringify(key)}, { sizeBytes: 1 });
    await writer.write(Buffer.alloc(1 << 20));
    process.stdout.write("half");
    setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(child.stdout, "data");
  child.kill("SIGKILL");
  await once(child, "exit");
  const destination = opened(root);
  assert.deepEqual(await keysOf(destination, ""), []);
  assert.equal(filesIn(root).length, 1);
  assert.equal(await destination.sweep("", -60_000), 1);
  assert.deepEqual(filesIn(root), []);
});

test("once the Job is told to stop every step ends, but abort() and delete() still clean up", async (t) => {
  const root = folder(t);
  const stop = new AbortController();
  const destination = opened(root, stop.signal);
  await put(destination, `${key}.gz`, "to be taken back");
  const writer = await destination.create(key, { sizeBytes: 1 });
  await writer.write(Buffer.from("x"));
  stop.abort();
  await assert.rejects(writer.commit(), { code: "Interrupted" });
  await assert.rejects(destination.create(key, { sizeBytes: 1 }), { code: "Interrupted" });
  await writer.abort();
  await destination.delete(`${key}.gz`);
  assert.deepEqual(filesIn(root), []);
});

test("a full volume is DestinationFull, leaves nothing, and works again with more room", async (t) => {
  if (!mayMount()) return t.skip("needs the right to mount a tmpfs");
  const root = folder(t);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=4m", "quoin-test", root]);
  try {
    const destination = opened(root);
    await put(destination, key, "earlier");
    const writer = await destination.create(`${key}.zst`, { sizeBytes: 1 });
    const fill = async () => {
      for (let i = 0; i < 8; i++) await writer.write(mebibyte);
    };
    const isFull = isError("DestinationFull", /pvc:\/\/claim\/a .*ENOSPC.* 0 MiB left.*larger/s);
    await assert.rejects(fill(), isFull);
    assert.deepEqual(await keysOf(destination, ""), [key]);
    assert.equal(filesIn(root).length, 1);
    await put(destination, `${key}.gz`, "later");
    assert.equal(await textOf(destination, key), "earlier");
  } finally {
    execFileSync("umount", [root]);
  }
});

test("a volume that may not be written is AccessDenied", async (t) => {
  const root = folder(t);
  // Root ignores file permissions, but not a read-only mount.
  const isRoot = process.getuid?.() === 0;
  if (isRoot && !mayMount()) return t.skip("as root, needs the right to mount a tmpfs");
  if (isRoot) execFileSync("mount", ["-t", "tmpfs", "-o", "ro", "quoin-test", root]);
  else fs.chmodSync(root, 0o500);
  try {
    const message = /user read and write all of .* read-only/;
    const isDenied = isError("AccessDenied", message);
    await assert.rejects(opened(root).create(key, { sizeBytes: 1 }), isDenied);
  } finally {
    if (isRoot) execFileSync("umount", [root]);
  }
});
