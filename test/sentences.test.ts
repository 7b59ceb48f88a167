// Checks that no code in src reads a sentence that Quoin wrote. A reworded sentence would change
// what such code does, so what code decides on must be a field, a code or a reason.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the samples are source code.

import assert from "node:assert";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import * as ts from "typescript/ast";
import { API } from "typescript/sync";

/** Words of a pattern that src also writes, although they are not Quoin's to reword. */
const sharedWords: Record<string, readonly string[]> = {
  // The protocol of etcd and of gRPC. Quoin sends the same texts, and reads them from etcd too.
  "client/watch.ts": ["rpc error: code = "],
  "commands/undo/writer.ts": ["message larger than max"],
  "peer/pipeline.ts": ["cannot process message from removed member"],
  "server/cluster/forward-promote.ts": ["in sync"],
  "server/peer-routes.ts": ["etcdserver: "],
  // The words of Go's pflag, which Quoin's programs must print as etcd's do.
  "operator/cluster/observe/workloads/jobs.ts": ["unknown flag: "],
  // The line by which `quoin past` names its port. It is a protocol between releases.
  "plugin/undo/past-job.ts": ["serving the past on port"],
  // The labels of PEM.
  "backup/encryption/key-files.ts": ["-----BEGIN AGE "],
  "lib/secrets/age-file.ts": ["-----BEGIN AGE "],
  // Errors of the clouds, kubectl, the C library and RocksDB, whose words also occur in ours.
  "backup/storage/gcs/gcs.ts": ["retention policy"],
  "backup/storage/s3/errors.ts": [" is wrong"],
  "operator/kubeconfig/kubectl.ts": ["error: "],
  "lib/caught.ts": ["no space left"],
  "storage/backend/damage.ts": [
    "checksum mismatch",
    "too short",
    "too many open files",
    "no space left",
    "permission denied",
    "cannot allocate",
  ],
};

/** The files that may search a message, by what they read in it. */
const readersOfOthers: Record<string, readonly string[]> = {
  "Kubernetes and kubectl": [
    "operator/check.ts",
    "operator/definitions/check.ts",
    "operator/cluster/observe/workloads/events.ts",
    "operator/cluster/observe/workloads/memory.ts",
    "operator/kubeconfig/kubectl.ts",
    "operator/runtime/kube-api.ts",
    "operator/runtime/kube-error.ts",
    "plugin/tunnel.ts",
  ],
  "the clouds and their proxies": [
    "backup/storage/remote/verdict.ts",
    "backup/storage/s3/errors.ts",
    "backup/storage/s3/listing.ts",
  ],
  "Node and the C library": ["cli/exit.ts", "lib/caught.ts", "lib/old-library.ts"],
  OpenSSL: ["lib/network/connection-failure.ts", "trust/accept.ts"],
  RocksDB: ["assembly/disk/data-folder.ts", "storage/backend/damage.ts"],
  "pflag's refusal of a flag": ["operator/cluster/observe/workloads/jobs.ts"],
  "a termination message that the kubelet has cut": [
    "operator/cluster/observe/workloads/reports.ts",
  ],
  "the library of age": ["backup/encryption/keyring.ts"],
  "the protocol of etcd and gRPC": ["commands/undo/writer.ts", "server/peer-routes.ts"],
  "an escape or a path, and no word": [
    "io/held-folders.ts",
    "proto/from-json.ts",
    "rpc/client/response-head.ts",
  ],
};

/** A regular expression, or a text that code searches for or compares with. */
interface Pattern {
  readonly file: string;
  /** The runs of literal text in it. */
  readonly runs: readonly string[];
  /** The constant that holds the text, if code searches for one. */
  readonly constant?: string;
}

interface Finding {
  readonly file: string;
  readonly text: string;
}

interface Scan {
  readonly patterns: Pattern[];
  /** The calls that search something named like a message. */
  readonly searches: Finding[];
  /** Every string that is no pattern, and every part of a template. */
  readonly written: string[];
  /** The texts of the files' top-level constants, by name. Files may share a name. */
  readonly constants: Map<string, string[]>;
}

const searchesItself =
  /^(includes|startsWith|endsWith|indexOf|lastIndexOf|split|replace|replaceAll|match|matchAll|search)$/;
const searchesArgument = /^(test|exec)$/;
const equalities = [
  ts.SyntaxKind.EqualsEqualsEqualsToken,
  ts.SyntaxKind.ExclamationEqualsEqualsToken,
];
const messageName = /(message|problem|warning|notice|advice|error|summary|^cause|^why|^msg)(Of)?$/i;
/** Code may look for line breaks, and for a last full stop. That reads no word. */
const layout = /^("\\n"|\/(\\r\?|\\n|\\s\*|\\\.\??\$|\$)+\/[gm]*)$/;

const compiler = new API();
after(() => compiler.close());

/** The literal parts of a string or a template. Empty for any other node. */
function textsOf(node: ts.Node): string[] {
  if (ts.isStringLiteral(node) || ts.isNoSubstitutionTemplateLiteral(node)) return [node.text];
  if (!ts.isTemplateExpression(node)) return [];
  return [node.head.text, ...node.templateSpans.map(({ literal }) => literal.text)];
}

/** `^a (b|c)\.\d+ d` has the runs "a ", "b", "c", "." and " d". */
const runsOfRegExp = (source: string): string[] =>
  source
    .replace(/\\s[+*]?/g, " ")
    .split(/(?<!\\)(?:\[(?:\\.|[^\]])*\]|\(\?(?:<?[=!]|<\w+>|:)|\{[\d,]+\}|[.^$*+?|()])|\\\w/)
    .map((run) => run.replace(/\\(.)/g, "$1"));

/** What a call searches, and for what. */
function searchIn(node: ts.Node): { subject: ts.Node; pattern: ts.Node } | undefined {
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression))
    return undefined;
  const { expression: receiver, name } = node.expression;
  const [argument] = node.arguments;
  if (argument === undefined) return undefined;
  if (searchesItself.test(name.text)) return { subject: receiver, pattern: argument };
  return searchesArgument.test(name.text) ? { subject: argument, pattern: receiver } : undefined;
}

function comparedIn(node: ts.Node): ts.Node[] {
  if (ts.isCaseClause(node)) return [node.expression];
  const isComparison = ts.isBinaryExpression(node) && equalities.includes(node.operatorToken.kind);
  return isComparison ? [node.left, node.right] : [];
}

/** What a value is called: `(a.message ?? b).trim()` gives message, b and trim, but not a. */
function namesIn(node: ts.Node): string[] {
  if (ts.isIdentifier(node)) return [node.text];
  if (ts.isPropertyAccessExpression(node)) return [node.name.text];
  if (ts.isArrowFunction(node)) return [];
  const isMethodCall = ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression);
  const names: string[] = [];
  (isMethodCall ? node.expression : node).forEachChild((it) => void names.push(...namesIn(it)));
  return names;
}

function scanFile(
  file: string,
  tree: ts.Node,
  { patterns, searches, written, constants }: Scan,
): void {
  const patternNodes = new Set<ts.Node>();
  const addPattern = (node: ts.Node, runs: string[]): void => {
    patternNodes.add(node);
    if (runs.length > 0) patterns.push({ file, runs });
  };
  const visit = (node: ts.Node): void => {
    if (ts.isVariableDeclaration(node) && node.initializer && ts.isIdentifier(node.name)) {
      const isTopLevel = ts.isSourceFile(node.parent.parent.parent);
      if (isTopLevel) constants.getOrInsert(node.name.text, []).push(...textsOf(node.initializer));
    }
    if (ts.isRegularExpressionLiteral(node))
      addPattern(node, runsOfRegExp(node.text.slice(1, node.text.lastIndexOf("/"))));
    if (ts.isNewExpression(node) && node.expression.getText() === "RegExp" && node.arguments?.[0])
      addPattern(node.arguments[0], textsOf(node.arguments[0]).flatMap(runsOfRegExp));
    for (const operand of comparedIn(node)) addPattern(operand, textsOf(operand));
    const { subject, pattern } = searchIn(node) ?? {};
    if (subject && pattern) {
      if (ts.isIdentifier(pattern)) patterns.push({ file, runs: [], constant: pattern.text });
      addPattern(pattern, textsOf(pattern));
      if (namesIn(subject).some((it) => messageName.test(it)) && !layout.test(pattern.getText()))
        searches.push({ file, text: node.getText().replace(/\s+/g, " ") });
    }
    if (!patternNodes.has(node)) written.push(...textsOf(node));
    node.forEachChild(visit);
  };
  visit(tree);
}

function scan(texts: Record<string, string>): Scan {
  const found: Scan = { patterns: [], searches: [], written: [], constants: new Map() };
  const entries = Object.entries(texts);
  // The parser is another process, and one request for all files is far quicker than one for each.
  const parsed = compiler.batch(
    ...entries.map(([file, text]) => compiler.createSourceFile.gen(file, text)),
  );
  for (const [at, [file]] of entries.entries()) scanFile(file, parsed[at]!.sourceFile, found);
  return found;
}

/**
 * The parts of a run that can come from a sentence: each three words in a row, or all of a shorter
 * run. One word counts only with a sentence's punctuation, because it may be a code or a name.
 */
function phrasesOf(run: string): string[] {
  if (!/[a-z] [a-z]|[a-z]: |[;,] [a-z]| --[a-z]/i.test(run)) return [];
  const words = run.trim().split(" ");
  if (words.length <= 3) return [run];
  return words.slice(2).map((_, at) => words.slice(at, at + 3).join(" "));
}

/** The runs of the patterns that also stand in a string that the same sources write. */
function sharedRuns({ patterns, written, constants }: Scan): Finding[] {
  const all = written.join("\0");
  return patterns.flatMap(({ file, runs, constant = "" }) =>
    (constants.get(constant) ?? runs)
      .filter((run) => phrasesOf(run).some((phrase) => all.includes(phrase)))
      .map((text) => ({ file, text })),
  );
}

const folder = join(import.meta.dirname, "../src");
const files = globSync("**/*.ts", { cwd: folder, exclude: ["proto/gen/**"] }).sort();
const sources = scan(
  Object.fromEntries(files.map((file) => [file, readFileSync(join(folder, file), "utf8")])),
);
const shared = sharedRuns(sources);
const readers = Object.values(readersOfOthers).flat();

function none(faults: string[]): void {
  assert.deepEqual(faults, [], `\n${faults.join("\n")}\n`);
}

test("no pattern has the words of a string that src writes", () => {
  none(
    shared
      .filter(({ file, text }) => !sharedWords[file]?.includes(text))
      .map(({ file, text }) => `src/${file}: looks for "${text}". Give it a field to read`),
  );
});

test("only the messages of other programs are searched", () => {
  none(
    sources.searches
      .filter(({ file }) => !readers.includes(file))
      .map(({ file, text }) => `src/${file}: ${text}: read a field, or list whose message it is`),
  );
});

test("every exception is still needed", () => {
  const words = Object.entries(sharedWords).flatMap(([file, runs]) =>
    runs
      .filter((run) => !shared.some((it) => it.file === file && it.text === run))
      .map((run) => `${file}: remove "${run}" from sharedWords`),
  );
  const unused = readers
    .filter((file) => !sources.searches.some((it) => it.file === file))
    .map((file) => `${file}: remove it from readersOfOthers`);
  none([...words, ...unused]);
});

/** How many findings each check has in `reading`, if `writing` is the only other file. */
function findingsIn(reading: string, writing = ""): { words: number; searches: number } {
  const found = scan({ "reading.ts": reading, "writing.ts": writing });
  return { words: sharedRuns(found).length, searches: found.searches.length };
}

test("the checks find the patterns that Quoin 0.16 had", () => {
  const namesLoss = findingsIn(
    String.raw`const namesLoss = (choice) => /\(this loses |accept the loss of /.test(choice);`,
    "const texts = [`${text} (this loses ${loses})`, `accept the loss of ${loses}, and ${text}`];",
  );
  assert.deepEqual(namesLoss, { words: 2, searches: 0 });
  const historyChoice = findingsIn(
    String.raw`
      const historyChoice =
        /^(.* The standby keeps its data\.) Set source\.history: "?(\w+)"? to drop that.*?$/;
      const [, cause, id] = historyChoice.exec(problem) ?? [];`,
    "const text = `${why} The standby keeps its data. Set --history=${id} to drop that and follow`;",
  );
  assert.deepEqual(historyChoice, { words: 2, searches: 1 });
  const inResourceTerms = findingsIn(
    `const withPluginCommand = (text) => text.replace(/\`quoin backup list\`/g, plugins);
     const inResourceTerms = (text) => withPluginCommand(text).replace(", or to --identity-file", "");`,
    'const text = "`quoin backup list` shows the keys.";',
  );
  assert.deepEqual(inResourceTerms, { words: 1, searches: 0 });
  // Only an earlier release wrote these words.
  const also = findingsIn(`
    const addedCause = /^.*; also: /;
    const own = last?.message.replace(addedCause, "");`);
  assert.deepEqual(also, { words: 0, searches: 1 });
});

test("the checks find each way to read a sentence", () => {
  const writing = "export const text = `${name}: the member has no leader`;";
  for (const reading of [
    `text === "has no leader"`,
    `switch (text) { case "has no leader": }`,
    `const words = "no leader"; text.includes(words)`,
    `import { text } from "./writing.ts"; line.startsWith(text)`,
    "text.startsWith(`${name} has no leader`)",
    String.raw`new RegExp("member\\s+has no \\w+")`,
  ]) {
    assert.equal(findingsIn(reading, writing).words, 1, reading);
  }
  for (const reading of [
    "/^waiting/.test(progressing.message)",
    `(it.message ?? "").trim().split(". ")`,
    "messageOf(caught).includes(other)",
  ]) {
    assert.equal(findingsIn(reading).searches, 1, reading);
  }
});

test("the checks pass a code, a line break and the words of others", () => {
  const writing = `const texts = ["NoLeader", "the member has no leader"];`;
  for (const reading of [
    `problem.reason === "NoLeader"`,
    `reasons.includes(problem.reason)`,
    String.raw`message.split("\n")`,
    `text.includes("exceeded quota")`,
  ]) {
    assert.deepEqual(findingsIn(reading, writing), { words: 0, searches: 0 }, reading);
  }
});
