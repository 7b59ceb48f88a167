// Checks the structure of the sources: allowed imports between folders, no cycles, a pure core, no unused files.
// A failure lists each finding as `file: what is wrong`.

import assert from "node:assert";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { test } from "node:test";
import { trustMutants } from "./compat/tls/drawn/mutants.ts";
import { backupMutants } from "./sim/backups/mutants.ts";
import { serverMutants } from "./sim/l2/mutants.ts";
import { coreMutants } from "./sim/mutants.ts";
import { damageMutants } from "./storage/damage/mutants.ts";

const root = join(import.meta.dirname, "..");

/** Folders each folder may use. Every folder may use lib and core/types.ts. (docs/ARCHITECTURE.md) */
const arrows: Record<string, string[]> = {
  bin: ["assembly", "backup", "cli", "commands", "ctl", "operator", "plugin"],
  assembly: [
    "api",
    "client",
    "core/*",
    "ctl",
    "discovery",
    "dns",
    "io",
    "peer",
    "pool",
    "ports",
    "proxy",
    "rpc",
    "server",
    "storage/*",
    "tls",
  ],
  operator: [
    "trust",
    "backup",
    "cli",
    "client",
    "core/membership",
    "dns",
    "pki",
    "storage/snapshot",
    "ports",
    "proto",
  ],
  plugin: ["backup", "cli", "client", "commands", "operator", "pki", "ports", "trust"],
  proxy: ["api", "cli", "client", "ctl", "dns", "io", "ports", "proto", "rpc", "tls"],
  commands: [
    "backup",
    "cli",
    "client",
    "core/usage",
    "core/v2store",
    "ctl",
    "io",
    "ports",
    "proto",
    "server",
    "storage/*",
  ],
  backup: [
    "trust",
    "cli",
    "client",
    "core/membership",
    "dns",
    "io",
    "proto",
    "server",
    "storage/backend",
    "storage/snapshot",
    "ports",
  ],
  ctl: ["cli", "client", "dns", "proto", "storage/snapshot", "ports", "trust"],
  cli: [],
  api: ["collector", "server", "core/*", "proto", "rpc", "ports"],
  peer: ["collector", "core/raft", "dns", "proto", "tls", "ports", "trust"],
  discovery: ["client", "core/membership", "proto", "ports"],
  server: ["core/*", "storage/*", "pool", "proto", "ports"],
  "storage/wal": ["core/raft", "proto", "ports"],
  "storage/tables": ["storage/wal", "pool", "ports"],
  "storage/backend": ["core/raft", "storage/tables", "pool", "proto", "ports"],
  "storage/snapshot": ["core/*", "storage/wal", "storage/backend", "proto", "ports"],
  rpc: ["collector", "ports"],
  tls: ["collector", "dns", "pki", "pool", "ports", "trust"],
  client: ["dns", "proto", "rpc", "trust"],
  pki: ["trust"],
  trust: ["collector"],
  collector: [],
  dns: [],
  pool: [],
  proto: [],
  io: ["collector", "ports"],
  ports: [],
  "core/raft": [],
  "core/mvcc": [],
  "core/lease": [],
  "core/auth": [],
  "core/membership": [],
  "core/v2store": [],
  "core/usage": [],
  core: [],
  lib: [],
};

/** Packages from outside, and the folders that may import them. */
const packages: Record<string, string[]> = {
  "@aws-sdk/client-s3": ["backup"],
  "@aws-sdk/credential-provider-node": ["backup"],
  "age-encryption": ["backup"],
  "@azure/identity": ["backup"],
  "@azure/storage-blob": ["backup"],
  croner: ["operator"],
  "@exodus/bytes/encoding-lite.js": ["lib", "ctl"],
  "@google-cloud/storage": ["backup"],
  "@kubernetes/client-node": ["operator", "plugin"],
  "@kubernetes/client-node/dist/exec_credential_policy.js": ["operator"],
  "@node-rs/bcrypt": ["server"],
  "@node-rs/crc32": ["storage/wal", "backup"],
  "@node-rs/xxhash": ["storage/tables"],
  "@opentelemetry/api": ["api"],
  "@opentelemetry/core": ["api"],
  "@opentelemetry/otlp-transformer": ["api"],
  "@opentelemetry/resources": ["api"],
  "@opentelemetry/sdk-trace": ["api"],
  "@peculiar/asn1-schema": ["pki", "trust"],
  "@peculiar/asn1-x509": ["pki", "trust"],
  "@smithy/core/config": ["backup"],
  diff: ["commands"],
  "google-auth-library": ["backup"],
  koffi: ["assembly"],
  "prom-client": ["api", "operator", "proxy"],
  protobufjs: ["proto"],
  "protobufjs/ext/descriptor.js": ["proto"],
  "protobufjs/ext/protojson.js": ["proto"],
  "rocksdb-native": ["storage/backend"],
  yaml: ["plugin", "server"],
};

interface Import {
  target: string;
}
interface Source {
  file: string;
  text: string;
  /** The text without comments and the content of strings. */
  code: string;
  imports: Import[];
}

const importPattern =
  /^(?:import|export)\s+(?:[^;"']*?\sfrom\s+)?["']([^"']+)["']|\bimport\(\s*["']([^"']+)["']/gm;
const textPattern =
  /\/\*[\s\S]*?\*\/|\/\/.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|`(?:\\.|[^`\\])*`/g;

function read(file: string): Source {
  const text = readFileSync(join(root, file), "utf8");
  const imports = [...text.matchAll(importPattern)].map((match) => {
    const target = match[1] ?? match[2] ?? "";
    const isFile = target.startsWith(".");
    return {
      target: isFile ? normalize(join(dirname(file), target)) : target,
    };
  });
  return { file, text, code: text.replace(textPattern, '""'), imports };
}

function find(...patterns: string[]): Source[] {
  return globSync(patterns, { cwd: root })
    .filter((file) => !file.includes("node_modules") && !file.endsWith(".d.ts"))
    .sort()
    .map(read);
}

const sources = find("src/**/*.ts");
const others = find(
  "test/**/*.ts",
  "e2e/**/*.ts",
  "bench/**/*.ts",
  "tools/**/*.ts",
  "rigs/**/*.ts",
);

/** src/core/raft/log.ts is in core/raft, src/ctl/print/table.ts in ctl. */
function folderOf(file: string): string {
  const parts = file.split("/").slice(1, -1);
  const depth = parts[0] === "core" || parts[0] === "storage" ? 2 : 1;
  return parts.slice(0, depth).join("/");
}

function mayUse(folder: string, target: string): boolean {
  if (target === "lib" || target === folder) return true;
  const allowed = arrows[folder] ?? [];
  return allowed.includes(target) || allowed.includes(`${target.split("/")[0]}/*`);
}

const isVocabulary = (file: string) => file === "src/core/types.ts";
const isEntryPoint = (file: string) => file.endsWith("/index.ts") || folderOf(file) === "lib";
const isGenerated = (file: string) => file.startsWith("src/proto/gen/");
/** A folder's program: bin starts it, and like bin it puts folders together. */
const isProgram = (file: string) =>
  /^src\/(backup|ctl|operator|plugin|commands\/[\w-]+)\/main\.ts$/.test(file);
/** core/raft/types.ts: records alone, which folders below the state machine name. */
const isRecords = (file: string) => /^src\/core\/\w+\/types\.ts$/.test(file);

function none(faults: string[]): void {
  assert.deepEqual(faults, [], `\n${faults.join("\n")}\n`);
}

function importsAcrossFolders() {
  return sources.flatMap(({ file, imports }) =>
    imports
      .filter(({ target }) => target.startsWith("src/") && folderOf(target) !== folderOf(file))
      .map(({ target }) => ({ file, target })),
  );
}

test("every folder has a list of allowed imports", () => {
  const folders = new Set(sources.map(({ file }) => folderOf(file)));
  none([...folders].filter((folder) => !(folder in arrows)));
});

test("folders import only the folders below them", () => {
  none(
    importsAcrossFolders()
      .filter(({ file, target }) => !isVocabulary(target) && !isProgram(file))
      .filter(({ file, target }) => !mayUse(folderOf(file), folderOf(target)))
      .map(({ file, target }) => `${file}: may not import ${target}`),
  );
});

/** The layers of a folder, from the lowest. A part imports only from earlier rows. Other parts are the lowest. */
const layersByFolder = {
  backup: [
    ["catalog"],
    ["archive"],
    ["graph"],
    ["choice"],
    ["look-up", "retention", "cluster", "flags"],
    ["restore", "identity", "epochs"],
    ["verify"],
    ["save", "archiver", "standby", "switchover", "reading"],
    ["run.ts"],
    ["main.ts", "index.ts"],
  ],
  server: [
    ["config", "auth"],
    ["options.ts", "apply"],
    ["raft", "space", "leases"],
    ["fair-share", "archive", "sick-members"],
    ["kv", "snapshots"],
    ["cluster", "tenants", "v2", "replay"],
    ["boot"],
    ["convert", "parts.ts"],
    ["wiring.ts"],
    ["member.ts"],
    ["offline", "peer-routes.ts"],
    ["index.ts"],
  ],
  "operator/cluster/plan": [
    ["types.ts", "intent"],
    ["facts"],
    ["job.ts", "apply.ts", "grants.ts", "pod-spec.ts", "pod-waits.ts", "update"],
    ["spec.ts", "services.ts", "seed", "tls"],
    ["access.ts", "members"],
    ["sizes", "import"],
    ["pair"],
    ["first-start"],
    ["base.ts", "forming"],
    ["recovery", "after-loss"],
    ["status"],
    ["plan.ts"],
    ["index.ts"],
  ],
};

for (const [folder, layers] of Object.entries(layersByFolder)) {
  test(`the parts of ${folder} import only the layers below them`, () => {
    const partOf = (file: string): string =>
      file.slice(`src/${folder}/`.length).split("/")[0] ?? "";
    const layerOf = (file: string): number =>
      layers.findIndex((layer) => layer.includes(partOf(file)));
    const isUpward = (file: string, target: string): boolean =>
      layerOf(target) >= Math.max(0, layerOf(file)) && partOf(target) !== partOf(file);
    none(
      sources
        .filter(({ file }) => file.startsWith(`src/${folder}/`))
        .flatMap(({ file, imports }) =>
          imports
            .filter(({ target }) => target.startsWith(`src/${folder}/`) && isUpward(file, target))
            .map(({ target }) => `${file}: may not import ${target}`),
        ),
    );
  });
}

test("folders are entered only through their index.ts", () => {
  const mayEnter = ({ file, target }: { file: string; target: string }) =>
    isEntryPoint(target) ||
    isVocabulary(target) ||
    isGenerated(target) ||
    isRecords(target) ||
    ((isProgram(target) || folderOf(target) === "assembly") && folderOf(file) === "bin");
  none(
    importsAcrossFolders()
      .filter((edge) => !mayEnter(edge))
      .map(({ file, target }) => `${file}: imports ${target}, which is not its folder's index.ts`),
  );
});

test("folders do not depend on each other in cycles", () => {
  const edges = new Map<string, Set<string>>();
  for (const { file, target } of importsAcrossFolders()) {
    if (isVocabulary(target) || isProgram(file)) continue;
    const from = folderOf(file);
    edges.set(from, (edges.get(from) ?? new Set()).add(folderOf(target)));
  }
  none(cycles(edges));
});

test("files do not import each other in cycles, not even for types", () => {
  const edges = new Map<string, Set<string>>();
  const runner = others.filter(({ file }) => file.startsWith("tools/test-runner/"));
  for (const { file, imports } of [...sources, ...runner]) {
    edges.set(file, new Set(imports.map((it) => it.target)));
  }
  none(cycles(edges));
});

/** Every cycle in the graph once, as "a -> b -> a". */
function cycles(edges: Map<string, Set<string>>): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const path: string[] = [];
  const visit = (node: string): void => {
    const at = path.indexOf(node);
    if (at >= 0) found.push([...path.slice(at), node].join(" -> "));
    if (at >= 0 || done.has(node)) return;
    path.push(node);
    for (const next of edges.get(node) ?? []) visit(next);
    path.pop();
    done.add(node);
  };
  for (const node of edges.keys()) visit(node);
  return found;
}

test("packages from outside stay in the folders that may import them", () => {
  const faults: string[] = [];
  for (const { file, imports } of sources) {
    for (const { target } of imports) {
      if (target.startsWith("src/") || target.startsWith("node:")) continue;
      if (!packages[target]?.includes(folderOf(file))) faults.push(`${file}: imports ${target}`);
    }
  }
  none(faults);
});

test("core and lib are pure: no Node, clock, randomness, promises or console", () => {
  const impure =
    /\b(Date|setTimeout|setInterval|setImmediate|queueMicrotask|Promise|async|await|process|performance|crypto|fetch|console|globalThis|resolvedOptions)\b(?!\s*[?:])|\b(Math\.random|Temporal\.Now)\b/;
  const faults: string[] = [];
  for (const { file, code, imports } of sources) {
    if (!file.startsWith("src/core/") && !file.startsWith("src/lib/")) continue;
    for (const { target } of imports) {
      // This package only turns bytes into text.
      const isPure = target.startsWith("src/") || target.startsWith("@exodus/bytes/");
      if (!isPure) faults.push(`${file}: imports ${target}`);
    }
    // Converting a given time reads no clock. But Date may assume the local zone, so one file does it.
    const conversions = /\bDate\.parse\b|\bnew Date\(\w/g;
    const word = impure.exec(
      file === "src/lib/text/moment.ts" ? code.replace(conversions, "") : code,
    )?.[0];
    if (word !== undefined) faults.push(`${file}: uses ${word}`);
    if (file.startsWith("src/core/") && /\bBuffer\b/.test(code)) {
      faults.push(`${file}: uses Buffer itself; lib/bytes/bytes.ts has what is needed`);
    }
  }
  none(faults);
});

test("tests, tools and benchmarks share code only through rigs", () => {
  const topOf = (file: string): string => file.split("/")[0] ?? "";
  none(
    others.flatMap(({ file, imports }) =>
      imports
        .filter(({ target }) => /^(test|e2e|bench|tools)\//.test(target))
        .filter(({ target }) => topOf(target) !== topOf(file))
        .map(({ target }) => `${file}: may not import ${target}; move what is shared to rigs/`),
    ),
  );
});

test("no file is dead", () => {
  const byName = new Map([...sources, ...others].map((source) => [source.file, source]));
  const reached = new Set<string>();
  const visit = (file: string): void => {
    if (reached.has(file)) return;
    reached.add(file);
    const source = byName.get(file);
    for (const { target } of source?.imports ?? []) visit(target);
    // Programs that a test starts as processes stand in it as file names, or as paths from the root.
    for (const [, path = ""] of source?.text.matchAll(/"(tools\/[\w./-]+\.ts)"/g) ?? [])
      visit(path);
    for (const [, name] of source?.text.matchAll(/["'`/]([\w.-]+\.ts)["'`]/g) ?? []) {
      visit(join(dirname(file), name ?? ""));
    }
  };
  const starters = [
    "package.json",
    ...globSync(["test/*.sh", "e2e/**/*.sh", "tools/**/*.sh", "bench/*.sh", "bin/*"], {
      cwd: root,
    }),
  ]
    .map((file) => readFileSync(join(root, file), "utf8"))
    .join("\n");
  const isStarted = (file: string) =>
    /(\.test|\.e2e|\/cli)\.ts$/.test(file) ||
    starters.includes(file) ||
    (file.startsWith("e2e/cluster/") && starters.includes(`/${file.split("/").pop()}`));

  for (const { file } of sources) if (isStarted(file)) visit(file);
  const deadSources = sources.filter(({ file }) => !reached.has(file) && !isGenerated(file));
  for (const { file } of others) if (isStarted(file)) visit(file);
  const deadTests = others.filter(({ file }) => !reached.has(file));
  none([...deadSources, ...deadTests].map(({ file }) => `${file}: nothing that runs imports it`));
});

test("every exported value is named in another file", () => {
  const filesWith = Map.groupBy(
    [...sources, ...others].flatMap(({ text }) => [...new Set(text.match(/\w+/g))]),
    (word) => word,
  );
  none(
    sources
      .filter(({ file }) => !isGenerated(file))
      .flatMap(({ file, text }) =>
        [...text.matchAll(/^export (?:async )?(?:function\*?|const|class) (\w+)/gm)]
          .filter(([, name = ""]) => filesWith.get(name)?.length === 1)
          .map(([, name]) => `${file}: nothing imports ${name}`),
      ),
  );
});

test("every imported file exists", () => {
  const faults: string[] = [];
  for (const { file, imports } of [...sources, ...others]) {
    for (const { target } of imports) {
      const isFile = /^(src|test|e2e|bench|tools|rigs)\//.test(target);
      if (isFile && !existsSync(join(root, target))) faults.push(`${file}: imports ${target}`);
    }
  }
  none(faults);
});

// A mutant whose text is gone cannot be applied. Only `test:all` runs the mutants,
// so this check tells the author of the change at once.
test("the mutants find the text that they change", () => {
  const inCore = coreMutants.map((m) => ({ ...m, file: `core/raft/${m.file}` }));
  const lost = [
    ...serverMutants,
    ...inCore,
    ...backupMutants,
    ...trustMutants,
    ...damageMutants,
  ].flatMap(({ name, file, find }) => {
    const path = join(root, "src", file);
    const times = existsSync(path) ? readFileSync(path, "utf8").split(find).length - 1 : 0;
    if (times === 1) return [];
    return `src/${file}: the text of mutant ${name} is there ${times} times, and must be there once. Find the mutant under test/, and fit its \`find\` and \`put\` to the new code, so that it makes the same bug`;
  });
  none(lost);
});

test("every source file opens with a comment", () => {
  none(
    sources
      .filter(({ text }) => !/^\/[/*]/.test(text))
      .map(({ file }) => `${file}: say what it does`),
  );
});

test("no two hand-written interfaces share a name", () => {
  const declared = sources
    .filter(({ file }) => !isGenerated(file))
    .flatMap(({ file, text }) =>
      [...text.matchAll(/^(?:export )?interface (\w+)/gm)].map(([, name]) => ({ file, name })),
    );
  const repeated = [...Map.groupBy(declared, ({ name }) => name).values()].filter(
    (all) => all.length > 1,
  );
  none(repeated.flat().map(({ file, name }) => `${file}: ${name} is also declared elsewhere`));
});

test("names say what a file is for", () => {
  const vague = /(^|\/)(utils?|helpers?|common|misc|shared)(\/|\.ts$)/;
  const tooVague = [...sources, ...others].filter(({ file }) => vague.test(file));
  const notKebab = [...sources, ...others].filter(
    ({ file }) => !/^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z0-9]+)*\.ts$/.test(file.split("/").pop() ?? ""),
  );
  none([...tooVague, ...notKebab].map(({ file }) => `${file}: use a specific name in kebab-case`));
});

test("a test file has at most one `before`, because node:test runs several at the same time", () => {
  const firsts = /^(?:const .*\b)?(?:before|useNamespace|useVault)\(/gm;
  const several = others.filter(({ code }) => (code.match(firsts)?.length ?? 0) > 1);
  assert.deepEqual(
    several.map(({ file }) => file),
    [],
  );
});

/** A report, not a rule: long files and functions are a reason to stop and think. */
test("sizes of files and functions", (t) => {
  const filesMax = 400;
  const functionsMax = 70;
  for (const { file, text } of [...sources, ...others]) {
    if (isGenerated(file)) continue;
    const lines = text.split("\n");
    if (lines.length > filesMax) t.diagnostic(`${file}: ${lines.length} lines`);
    for (const { name, length } of functionsIn(lines)) {
      if (length > functionsMax) t.diagnostic(`${file}: ${name} has ${length} lines`);
    }
  }
});

// They call fchown. systemd kills a unit with SystemCallFilter=~@privileged for that.
test("no source uses Node's functions that copy files", () => {
  const copying = sources.filter(({ code }) => /\b(copyFile|cp)(Sync)?\(/.test(code));
  assert.deepStrictEqual(
    copying.map(({ file }) => file),
    [],
  );
});

/** Functions and methods by their indentation, which the formatter guarantees. */
function* functionsIn(lines: string[]): Generator<{ name: string; length: number }> {
  const start =
    /^( *)(?:export )?(?:(?:async |static |get |set |override )*(?:function\*? )?(#?[\w$]+)(?:<.*>)?\(.*(?:\{|\()|(?:const (\w+) = .*=> \{))$/;
  for (const [index, line] of lines.entries()) {
    const [, indent, method, arrow] = start.exec(line) ?? [];
    const name = method ?? arrow;
    if (indent === undefined || name === undefined || /^(if|for|while|switch|catch)$/.test(name))
      continue;
    const end = lines.findIndex((other, at) => at > index && other.startsWith(`${indent}}`));
    if (end > 0) yield { name, length: end - index + 1 };
  }
}
