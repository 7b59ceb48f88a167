// What Quoin's own programs add to the framework: aliases, hidden names, mistakes and their help.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, flag, type Program, runProgram, UsageError } from "../../src/cli/index.ts";

const store: Command = {
  use: "store NAME",
  examples: [["Store one", "prog store a"]],
  flags: [
    flag("-o, --output=table|json", "the format", { aliases: ["write-out", "w"] }),
    flag("-f, --force", "do not ask"),
    flag("-q, --quiet", "say nothing"),
    flag("--key=FILE...", "a key", { section: "Keys" }),
    flag("--tls=true|false", "use TLS", { whenBare: "true" }),
    flag("--inner", "", { hidden: true }),
  ],
  run: async ({ args, flags, out }) => {
    if (args[0] === "wrong") throw new UsageError("name another");
    if (args[0] === "bug") throw new TypeError("name another");
    out.text(JSON.stringify([args, Object.fromEntries(flags.given)]));
    return 7;
  },
};

async function run(line: string): Promise<{ code: number; text: string }> {
  let text = "";
  const write = (more: string): void => {
    text += more;
  };
  const program: Program = {
    name: "prog",
    short: "A program",
    flags: [],
    commands: [
      { name: "store", short: "Store it", load: async () => store },
      { name: "stash", short: "Internal", hidden: true, load: async () => store },
    ],
    refuse: ({ message }, hint) => {
      write(`${message} ${hint}`);
      return 2;
    },
  };
  const out = { text: write, error: write, bytes: () => undefined, errorIsTerminal: false };
  return { code: await runProgram(program, line.split(" "), {}, out), text };
}

test("earlier names, grouped letters, repeated and bare flags are parsed", async () => {
  for (const [line, args, flags] of [
    ["store -w json a", ["a"], { output: "json" }],
    ["stash --write-out=json --inner", [], { output: "json", inner: true }],
    ["--force store -qojson", [], { force: true, quiet: true, output: "json" }],
    ["store --key a,b --key=c", [], { key: ["a,b", "c"] }],
    ["store --tls a", ["a"], { tls: "true" }],
    ["store --tls false", [], { tls: "false" }],
  ] as const) {
    const { code, text } = await run(line);
    assert.deepEqual([code, JSON.parse(text)], [7, [args, flags]], line);
  }
});

test("a mistake goes to the program, and a bug is thrown", async () => {
  for (const [line, message] of [
    ["sto a", /^unknown command "sto". Did you mean store\? Run "prog --help"/],
    ["store --forse", /^unknown flag: --forse. Did you mean --force\? Run "prog store --help"/],
    ["store --key --force", /^flag needs an argument: --key/],
    ["store wrong", /^name another/],
  ] as const) {
    const { code, text } = await run(line);
    assert.equal(code, 2, line);
    assert.match(text, message);
  }
  await assert.rejects(run("store bug"), TypeError);
});

test("help has the examples, then the common flags, and no hidden name", async () => {
  const { text } = await run("help store");
  assert.match(text, /prog store NAME.*# Store one.*Flags:.*--output.*--tls.*Keys:.*--key=FILE/s);
  assert.doesNotMatch(text, /inner|write-out/);
  assert.doesNotMatch((await run("--help")).text, /stash/);
});
