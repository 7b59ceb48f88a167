import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../options.ts";

const parse = (...args: string[]) =>
  parseOptions(["--version=1.2.3", "--registry=registry.example.com", ...args], "/home/user");

test("parseOptions() builds both architectures and uses TLS by default", () => {
  const { architectures, plainHttp, out } = parse();
  assert.deepEqual(
    architectures.map(({ name }) => name),
    ["amd64", "arm64"],
  );
  assert.equal(plainHttp, false);
  assert.match(out, /\/\.out\/release\/1\.2\.3$/);
});

test("parseOptions() accepts a git tag, Helm's form of a registry and a relative folder", () => {
  const options = parse(
    "--version=v1.0.0-rc.1",
    "--registry=oci://localhost:5000/a-b/c/",
    "--out=x",
  );
  assert.equal(options.version, "1.0.0-rc.1");
  assert.equal(options.repository, "localhost:5000/a-b/c/quoin");
  assert.equal(options.out, "/home/user/x");
});

test("parseOptions() takes the registry from a home on github.com, unless one is given", () => {
  const registry = (...args: string[]) => parseOptions(["--version=1.2.3", ...args], "/").registry;
  const home = "--home=https://github.com/OWNER/NAME.git";
  assert.equal(registry(home), "ghcr.io/owner/name");
  assert.equal(registry(home, "--registry=example.com"), "example.com");
  assert.throws(() => registry("--home=https://example.com/a/b"), /--registry is required/);
  assert.throws(() => registry("--home=https://github.com/a/b/tree/main"), /repository's URL/);
});

test("parseOptions() names the flag whose value is missing or invalid", () => {
  const invalid = {
    version: [
      "",
      "latest",
      "1.2",
      "01.2.3",
      "1.2.3+build",
      "1.2.3-01",
      "1.2.3-rc-",
      `1.2.3-${"a".repeat(45)}`,
    ],
    registry: [
      "",
      "team",
      "team/a.b",
      "https://example.com",
      "example.com/Team",
      "example.com/a:1",
    ],
    home: ["", "team/store", "https://example.com", "https://me:secret@example.com/a/b"],
    arch: ["", "x64"],
  };
  for (const [flag, values] of Object.entries(invalid)) {
    for (const value of values)
      assert.throws(() => parse(`--${flag}=${value}`), new RegExp(`--${flag} "`), value);
  }
  assert.throws(() => parseOptions(["--version=1.2.3"], "/"), /--registry is required/);
});
