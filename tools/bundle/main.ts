// `npm run bundle -- --outdir=FOLDER`: bundles the programs for the image and the packages.
// quoin.js starts every program. The server is a separate script with a code cache, and etcdctl.cjs is
// a second copy of etcdctl in that form. See docs/decisions/003-bundled-image.md.

import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { lazyCertificateParser, lazyModules, lazyTextDecoder } from "./lazy.ts";
import { inOneScope } from "./one-scope.ts";
import { etcdctlFiles, serverFiles } from "./program.ts";
import { requireKoffi } from "./require-koffi.ts";
import { embedThread } from "./thread.ts";

const here = import.meta.dirname;
const src = join(here, "../../src");
const common: BuildOptions = {
  bundle: true,
  platform: "node",
  target: "node26",
  logLevel: "warning",
};

/**
 * An ES import of node:http reads all its exports, and one of them loads undici, which costs 50 ms of
 * CPU. This plugin returns the module as an object, so an export is read only when it is used.
 */
const lazyHttp: Plugin = {
  name: "lazy-http",
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^(node:)?http$/ }, () => ({ path: "node:http", namespace: "lazy-http" }));
    onLoad({ filter: /./, namespace: "lazy-http" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
    }));
  },
};

const addons = ["@node-rs/crc32", "@node-rs/bcrypt", "@node-rs/xxhash", "koffi"];

const serverAsScript: Plugin = {
  name: "server as a script",
  setup: ({ onResolve }) => {
    onResolve({ filter: /\/assembly\/main\.ts$/ }, ({ importer }) =>
      importer === join(src, "bin/etcd.ts") ? { path: join(here, "server.ts") } : undefined,
    );
  },
};

async function bundleAll(folder: string, packages: "bundle" | "external"): Promise<void> {
  // An import of an external package moves to the top of its chunk, even from a lazy module.
  const lazyPackages = packages === "external" ? [lazyModules(/^@peculiar\//)] : [];
  await build({
    ...common,
    entryPoints: {
      quoin: join(src, "bin/quoin.ts"),
      "etcdctl-v2": join(src, "bin/etcdctl-v2.ts"),
      "snapshot-work": join(src, "assembly/offline/snapshot-work.ts"),
    },
    outdir: folder,
    format: "esm",
    splitting: true,
    packages,
    keepNames: true,
    plugins: [lazyHttp, serverAsScript, lazyCertificateParser, lazyTextDecoder, ...lazyPackages],
    external: ["rocksdb-native", ...addons],
    banner: {
      // The banner starts every chunk, so it needs a name that no source file uses.
      js: 'import{createRequire as ownRequire}from"node:module";const require=ownRequire(import.meta.url);',
    },
  });
}

/** The binding searches for its addon from its own file, which a script does not have. */
const requireRocksAddon: Plugin = {
  name: "require RocksDB's addon",
  setup: ({ onLoad }) => {
    onLoad({ filter: /\/rocksdb-native\/binding\.js$/ }, () => ({
      contents: `
        const { dirname, join } = require("node:path");
        const folder = dirname(require.resolve("rocksdb-native"));
        module.exports = require(join(folder, "prebuilds", "linux-" + process.arch, "rocksdb-native.node"));`,
    }));
  },
};

/** Modules that a member may never need. The last two are parts of prom-client. */
const seldomUsed =
  /^(node:(https|tls|zlib|dns|dns\/promises)|yaml|@node-rs\/(bcrypt|xxhash)|\.\/lib\/(pushgateway|cluster))$/;

/** The loader reads a script as latin1. esbuild escapes other characters, but not in regular expressions. */
function escapeToAscii(path: string): void {
  const escaped = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  writeFileSync(path, readFileSync(path, "utf8").replace(/[\u0080-\uffff]/g, escaped));
}

async function bundleServer(folder: string, packages: "bundle" | "external"): Promise<void> {
  await build({
    ...common,
    entryPoints: [join(src, "assembly/main.ts")],
    outfile: join(folder, serverFiles.script),
    format: "cjs",
    packages,
    external: addons,
    // The script's text stays in memory. Names are kept for stack traces.
    minifySyntax: true,
    minifyWhitespace: true,
    lineLimit: 200,
    legalComments: "none",
    supported: { "dynamic-import": false },
    plugins: [
      lazyModules(seldomUsed),
      lazyCertificateParser,
      lazyTextDecoder,
      requireKoffi,
      requireRocksAddon,
      embedThread,
    ],
    banner: { js: '(function(module,require){"use strict";' },
    footer: { js: "})" },
    logOverride: { "empty-import-meta": "error", "require-resolve-not-external": "silent" },
  });
}

/** Kept out of etcdctl's script: the v2 commands, and the storage engine for commands on files. */
const besideTheLauncher: Plugin = {
  name: "beside the launcher",
  setup: ({ onResolve }) => {
    onResolve({ filter: /\/(snapshot-work|etcdctl-v2)\.ts$/ }, ({ path }) => ({
      path: `./${basename(path, ".ts")}.js`,
      external: true,
    }));
  },
};

async function bundleEtcdctl(folder: string): Promise<void> {
  const outfile = join(folder, etcdctlFiles.script);
  const { plugins = [], ...entry } = await inOneScope(join(src, "ctl/main.ts"));
  const { metafile } = await build({
    ...common,
    ...entry,
    plugins: [...plugins, lazyCertificateParser, lazyTextDecoder],
    outfile,
    format: "cjs",
    minifySyntax: true,
    minifyWhitespace: true,
    // The first use of `performance` would load ten of Node's internal modules.
    define: { "performance.now": "uptimeMs" },
    banner: {
      js: "(function(module,require){const uptimeMs=()=>{const t=process.hrtime();return t[0]*1e3+t[1]/1e6};",
    },
    footer: { js: "})" },
    metafile: true,
  });
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  const stray = imports.find(({ kind, path }) => kind !== "require-call" || !isBuiltin(path));
  if (stray !== undefined) throw new Error(`etcdctl would load ${stray.path} by itself`);
  await build({
    ...common,
    entryPoints: [join(here, "etcdctl.ts")],
    outfile: join(folder, "etcdctl.cjs"),
    format: "cjs",
    minifySyntax: true,
    external: addons,
    plugins: [besideTheLauncher, requireKoffi],
  });
}

const { values } = parseArgs({
  options: {
    outdir: { type: "string", default: "dist/bin" },
    // For the npm package, whose dependencies npm installs.
    "external-packages": { type: "boolean" },
  },
});
const folder = resolve(values.outdir);
const packages = values["external-packages"] ? "external" : "bundle";
for (const { cache } of [etcdctlFiles, serverFiles]) rmSync(join(folder, cache), { force: true });
await bundleAll(folder, packages);
await bundleEtcdctl(folder);
await bundleServer(folder, packages);
for (const { script } of [etcdctlFiles, serverFiles]) escapeToAscii(join(folder, script));
for (const warm of ["warm-etcdctl.ts", "warm-server.ts"]) {
  execFileSync(process.execPath, [join(here, warm), folder], {
    stdio: ["ignore", "ignore", "inherit"],
  });
}
