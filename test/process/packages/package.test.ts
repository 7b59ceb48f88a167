// Installs the main package as a user of another Node does, always below a path with a blank.

import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { root } from "../../../rigs/checkout.ts";
import { Page } from "../../../rigs/manual-page.ts";
import { bareEnvironment, createMembers } from "../../../rigs/members/member.ts";
import { fetchPackage, isFullRun, oldestNode, pack, run, withNode } from "./user-machine.ts";

const env = await withNode(oldestNode);
const folder = mkdtempSync(join(tmpdir(), "quoin package-"));
// The git URLs have no blank.
const repositories = mkdtempSync(join(tmpdir(), "quoin-git-"));
after(() => {
  for (const it of [folder, repositories]) rmSync(it, { recursive: true, force: true });
});

const readJson = (file: string) => JSON.parse(readFileSync(join(root, file), "utf8"));
const locked = Object.entries<{ dev?: true; inBundle?: true; hasInstallScript?: true }>(
  readJson("package-lock.json").packages,
).filter(([path]) => path !== "");

let packing: Promise<string> | undefined;
function tarball(): Promise<string> {
  packing ??= pack(root, folder, env);
  return packing;
}

function newProject(): string {
  const project = mkdtempSync(join(folder, "project-"));
  writeFileSync(join(project, "package.json"), "{}");
  return project;
}

/** Commits the files of `workTree` to a new repository and resolves to its URL. */
async function gitUrl(workTree: string): Promise<string> {
  const repository = mkdtempSync(join(repositories, "repository-"));
  await run(["git", "init", "--bare"], repository, env);
  const git = ["git", `--git-dir=${repository}`, `--work-tree=${workTree}`];
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  await run([...git, "add", "."], workTree, env);
  await run([...git, ...author, "commit", "--no-gpg-sign", "-qm", "test"], workTree, env);
  const commit = await run([...git, "rev-parse", "HEAD"], workTree, env);
  return `git+${pathToFileURL(repository)}#${commit.trim()}`;
}

async function checkPrograms(bin: string): Promise<void> {
  assert.ok(!readdirSync(bin).includes("node"), `${bin} holds a node`);
  const data = mkdtempSync(join(folder, "data-"));
  const call = (name: string, ...args: string[]) =>
    run([join(bin, name), ...args], data, bareEnvironment());
  assert.match(await call("quoin", "help"), /^ {2}quoin COMMAND/m);
  assert.match(await call("quoin", "backup", "--help"), /save/);
  assert.match(await call("kubectl-quoin", "--help"), /kubectl quoin/);
  assert.match(await call("kubectl_complete-quoin", "move"), /^move-leader\t/m);
  const installed = { name: "installed", command: [join(bin, "etcd")] } as const;
  const onThreads = ["--quoin-client-threads=1", "--quoin-main-thread-connections=0"];
  await using member = (await createMembers(installed, data, 1, onThreads))[0]!;
  member.start();
  await member.ready();
  const flags = [`--endpoints=${member.endpoint}`, "--dial-timeout=60s", "--command-timeout=60s"];
  await call("etcdctl", ...flags, "put", "greeting", "hello");
  assert.equal(await call("etcdctl", ...flags, "get", "greeting"), "greeting\nhello\n");
  await call("etcdctl", ...flags, "snapshot", "save", "saved.db");
  const status = await call("etcdutl", "snapshot", "status", "saved.db", "-w", "json");
  assert.equal(JSON.parse(status).revision, 2);
  const log = readFileSync(member.logFile, "utf8");
  assert.match(log, /started a client thread/);
  assert.doesNotMatch(log, /client thread failed/);
}

async function checkProject(project: string): Promise<void> {
  await checkPrograms(join(project, "node_modules", ".bin"));
  const script = 'console.log(process.versions.node, require("quoin/client").Client.name)';
  assert.equal(await run(["node", "-e", script], project, env), `${oldestNode} Client\n`);
}

/** Resolves to the folder of the installed programs. */
async function installGlobally(source: string, prefix = newProject()): Promise<string> {
  await run(["npm", "install", "-g", "--prefix", prefix, source], folder, env);
  return join(prefix, "bin");
}

test("the tarball holds compiled code, and no sources or tests", async () => {
  const files = (await run(["tar", "tf", await tarball()], folder, env)).trim().split("\n");
  const top = [...new Set(files.map((file) => file.split("/")[1]))].sort();
  assert.deepEqual(top, ["LICENSE", "README.md", "bin", "dist", "node_modules", "package.json"]);
  assert.deepEqual(
    files.filter((file) => /(?<!\.d)\.ts$|\.test\.|\.h$/.test(file)),
    [],
  );
  assert.ok(files.includes(join("package", readJson("package.json").exports["./client"].types)));
});

test("npm installs the tarball into a project", async () => {
  const project = newProject();
  // The project starts with our locked versions, so that others' releases cannot fail this test.
  const packages = Object.fromEntries(locked.filter(([, it]) => !it.dev && !it.inBundle));
  const lock = { lockfileVersion: 3, packages: { "": {}, ...packages } };
  writeFileSync(join(project, "package-lock.json"), JSON.stringify(lock));
  await run(["npm", "install", await tarball()], project, env);
  // The lock file must be valid although one of the two bundled Nodes is absent.
  await run(["npm", "ci", "--dry-run"], project, env);
  await checkProject(project);
});

test("build.sh makes a global install from git outlive npm's temporary clone", async () => {
  // A tiny package with our scripts: the real one takes over a minute, and is in the full run.
  const tiny = newProject();
  const { name, version, scripts } = readJson("package.json");
  const manifest = { name, version, scripts, bin: "built" };
  writeFileSync(join(tiny, "package.json"), JSON.stringify(manifest));
  cpSync(join(root, "tools/package/build.sh"), join(tiny, "tools/package/build.sh"));
  const compile = 'require("fs").writeFileSync("built", "#!/bin/sh\\necho built")';
  writeFileSync(join(tiny, "tools/package/cli.ts"), compile);
  const tools = join(tiny, "node_modules", ".bin");
  mkdirSync(tools, { recursive: true });
  for (const tool of ["node", "tsc"]) symlinkSync(process.execPath, join(tools, tool));
  const bin = await installGlobally(await gitUrl(tiny));
  assert.equal(await run([join(bin, "quoin")], folder, env), "built\n");
});

test("the launcher explains an uncompiled package and a package for another processor", async () => {
  const home = join(newProject(), "node_modules", "quoin");
  cpSync(join(root, "bin"), join(home, "bin"), { recursive: true });
  const start = () => run([join(home, "bin", "etcd")], folder, env);
  await assert.rejects(start, /not compiled/);
  mkdirSync(join(home, "dist", "bin"), { recursive: true });
  writeFileSync(join(home, "dist", "bin", "quoin.js"), "");
  await assert.rejects(start, new RegExp(`packed on Linux ${process.arch}`));
});

test("package.json denies the install script of every dependency that has one", () => {
  const denied = locked
    .filter(([, it]) => it.hasInstallScript)
    .map(([path]) => [path.split("node_modules/").at(-1), false]);
  assert.deepEqual(readJson("package.json").allowScripts, Object.fromEntries(denied));
});

if (isFullRun) {
  const pnpmAdd = async (source: string, project: string): Promise<void> => {
    const pnpm = join(await fetchPackage("pnpm", "10.34.10"), "bin", "pnpm.cjs");
    await run(["node", pnpm, "add", "--store-dir", join(folder, "store"), source], project, env);
  };

  test("pnpm installs the tarball", async () => {
    const project = newProject();
    await pnpmAdd(await tarball(), project);
    await checkProject(project);
  });

  test("npm installs the tarball globally, and then a git URL over it", async () => {
    const prefix = newProject();
    await checkPrograms(await installGlobally(await tarball(), prefix));
    const oldFile = join(prefix, "lib", "node_modules", "quoin", "old");
    writeFileSync(oldFile, "");
    await checkPrograms(await installGlobally(await gitUrl(root), prefix));
    assert.ok(!existsSync(oldFile));
  });

  test("the README's command installs the programs from a fresh checkout", async () => {
    const checkout = mkdtempSync(join(folder, "checkout-"));
    const prefix = newProject();
    await run(["git", "clone", root, checkout], folder, env);
    const script = new Page("README.md").commands("The programs");
    await run(["bash", "-ec", script], checkout, { ...env, npm_config_prefix: prefix });
    await checkPrograms(join(prefix, "bin"));
  });

  test("npm installs a git URL into a project", async () => {
    const project = newProject();
    await run(["npm", "install", await gitUrl(root)], project, env);
    await checkProject(project);
  });

  test("pnpm installs a git URL", async () => {
    const project = newProject();
    const url = await gitUrl(root);
    const allowed = `onlyBuiltDependencies: ["quoin@${url}"]`;
    writeFileSync(join(project, "pnpm-workspace.yaml"), allowed);
    await pnpmAdd(url, project);
    await checkProject(project);
  });
}
