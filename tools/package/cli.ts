// cli.ts quoin|client: compiles the main package or the client's package into its dist/ folder.

import { execFileSync } from "node:child_process";
import { copyFileSync, cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { root } from "../../rigs/checkout.ts";
import { lazyCertificateParser } from "../bundle/lazy.ts";

function runNode(...args: string[]): void {
  execFileSync(process.execPath, args, { cwd: root, stdio: "inherit" });
}

/**
 * Writes the client as one module, index.js, and its declarations below types/. The packages that it
 * imports are compiled in, so that the client has no dependency. Their licences go below licenses/.
 */
async function buildClient(folder: string): Promise<void> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["src/client/index.ts"],
    outfile: join(folder, "index.js"),
    bundle: true,
    plugins: [lazyCertificateParser],
    metafile: true,
    format: "esm",
    platform: "node",
    target: "node26",
    keepNames: true,
    logLevel: "warning",
  });
  const bundled = Object.keys(metafile.inputs).flatMap(
    (file) => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1] ?? [],
  );
  for (const name of new Set(bundled)) {
    cpSync(join(root, "node_modules", name, "LICENSE"), join(folder, "licenses", name, "LICENSE"));
  }
  const types = join(folder, "types");
  runNode("node_modules/.bin/tsc", "-p", "tsconfig.client.json", "--outDir", types);
  // With these lines, the user's tsconfig.json need not list either set of types.
  const references = '/// <reference types="node" />\n/// <reference lib="esnext.disposable" />\n';
  const entry = join(types, "client", "index.d.ts");
  writeFileSync(entry, references + readFileSync(entry, "utf8"));
}

async function buildMainPackage(): Promise<void> {
  rmSync(join(root, "dist"), { recursive: true, force: true });
  runNode("tools/bundle/main.ts", "--external-packages");
  await buildClient(join(root, "dist", "client"));
  // npm packs every file of a bundled dependency. Nothing here uses Node's 67 MB of C headers.
  for (const headers of globSync("node_modules/node-linux-*/include", { cwd: root })) {
    rmSync(join(root, headers), { recursive: true });
  }
  // For a git URL, pnpm calls `npm run prepack` and then deletes node_modules, with Node in it.
  if (process.env["npm_command"]?.startsWith("run")) {
    const node = `node-linux-${process.arch}`;
    cpSync(join(root, "node_modules", node), join(root, "dist", node), { recursive: true });
  }
}

async function buildClientPackage(): Promise<void> {
  const folder = join(root, "packages", "client");
  rmSync(join(folder, "dist"), { recursive: true, force: true });
  await buildClient(join(folder, "dist"));
  copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
}

const [name] = process.argv.slice(2);
if (name === "quoin") await buildMainPackage();
else if (name === "client") await buildClientPackage();
else throw new Error(`cannot build package "${name}": the packages are "quoin" and "client"`);
