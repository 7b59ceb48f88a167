// What `quota set` and `remove` tell a user who has made a mistake, or whose member has failed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Flags } from "../../src/cli/flags.ts";
import { RpcError } from "../../src/client/index.ts";
import type { LimitsContext } from "../../src/commands/limits/command.ts";
import { quotaCommands } from "../../src/commands/limits/index.ts";
import { fromLatin1 } from "../../src/lib/bytes/bytes.ts";
import { newRule, type Rule } from "../../src/proto/gen/quotapb.ts";

const rule = (prefix: string, eachChild = false): Rule =>
  newRule({ prefix: fromLatin1(prefix), eachChild, keys: 1 });

/** Resolves to the notes and the error. `failures` has what each call throws, in their order. */
async function said(line: string, rules: Rule[] = [], failures: unknown[] = []): Promise<string> {
  const [name, prefix = "", ...given] = line.split(" ");
  const command = quotaCommands.find(({ use }) => use.startsWith(`${name} `))!;
  const flags = new Flags(command.flags);
  for (const [flag, text] of given.map((it) => it.slice(2).split("="))) flags.set(flag!, text!);
  const call = async () => {
    const failure = failures.shift();
    if (failure) throw failure;
    return { isOn: true, rules, tenants: [], tenantCount: 0, labels: [] };
  };
  let text = "";
  const context = {
    client: { endpoints: ["m0"], call },
    out: { text: () => undefined, error: (note: string) => (text += note) },
    signal: new AbortController().signal,
  } as unknown as LimitsContext;
  try {
    await command.parse(flags, prefix)(context);
    return text;
  } catch (error) {
    return text + (error as Error).message;
  }
}

test("a prefix without its slash gets a note", async () => {
  assert.match(await said("set /t/shop --keys=5"), /\/t\/shop2\//);
  for (const other of [rule("/t/", true), rule("/t/shop/")])
    assert.match(await said("set /t/shop --keys=5", [other]), /\/t\/shop\/ keeps its other quota/);
  for (const prefix of ["/t/shop/", "shop:"])
    assert.doesNotMatch(
      await said(`set ${prefix} --keys=5`, [rule("/t/", true)]),
      /covers keys|keeps/,
    );
});

test("a removal names the quota that differs only in its slashes", async () => {
  assert.match(await said("remove /shop", [rule("/shop/")]), /there is one on \/shop\/\./);
  assert.match(await said("remove t/", [rule("/t/", true)]), /each child of \/t\/\./);
  assert.match(await said("remove /blog/", [rule("/shop/")]), /see quota list/);
});

test("a size may have small letters, and one with two readings is refused by its cause", async () => {
  const sizes = {
    "100mb": 1e8,
    "1g": 1e9,
    "100mib": 100 * 2 ** 20,
    "1.5kB": 1500,
    "0.125M": 125e3,
  };
  for (const [text, bytes] of Object.entries(sizes)) {
    const same = newRule({ prefix: fromLatin1("/a/"), bytes });
    assert.match(await said(`set /a/ --bytes=${text}`, [same]), /^.*no key.*\n$/, text);
  }
  for (const [text, cause] of Object.entries({
    "1.500MB": /thousands/,
    "100.000": /thousands/,
    "1,5GiB": /such as 500kB.*"1,5GiB"/,
    "100m": /thousandths/,
    "100Mb": /bits/,
    "1G\r": /such as 500kB.*"1G\\r"/,
    $SIZE: /such as 500kB.*"\$SIZE"/,
  }))
    assert.match(await said(`set /a/ --bytes=${text}`), cause);
});

test("a missing prefix is refused, and terabytes are a size", async () => {
  assert.match(await said("remove"), /^name a prefix/);
  const old = newRule({ prefix: fromLatin1("/a/"), bytes: 2 ** 40 });
  assert.match(await said("set /a/ --bytes=1TiB", [old]), /^.*no key.*\n$/);
});

test("a failure says whether the change may have been made", async () => {
  const late = new RpcError(4, "late", "m0");
  const set = (...failures: unknown[]) => said("set /a/ --keys=5", [], failures);
  assert.equal(await set(late), "late");
  assert.equal(await set(undefined, new RpcError(9, "refused", "m0")), "refused");
  assert.match(await set(undefined, late), /^.*\bmay\b.*quota list.*\nlate$/);
  assert.match(await set(undefined, undefined, late), /^The quota is set.*\nlate$/);
  assert.match(await said("remove /a/", [rule("/a/")], [undefined, late]), /may still take effect/);
});
