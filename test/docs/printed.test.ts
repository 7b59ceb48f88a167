// Checks the addresses of the manual in messages, alerts and charts. The previous release prints its own too.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { lacksHistory } from "../../rigs/members/member.ts";
import { latestRelease } from "../../rigs/releases.ts";
import { read, resolves } from "./addresses.ts";

const git = (...args: string[]): string =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" });

function addressesIn(source: string): string[] {
  const text = source.replace(/^\s*(\/\/|\/?\*).*/gm, "");
  const runbooks = text.matchAll(/\brunbook: (?:"([\w-]+)"|([\w-]+)\.md(#[\w-]+)?)/g);
  const sections = text.matchAll(/\bsee ([A-Z][\w ]+) in (docs\/[\w/-]+\.md)/g);
  return [
    ...(text.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []),
    ...[...runbooks].map(
      ([, ofReason, ofAlert, anchor = ""]) => `docs/runbooks/${ofReason ?? ofAlert}.md${anchor}`,
    ),
    ...[...sections].map(
      ([, heading = "", page]) => `${page}#${heading.toLowerCase().replaceAll(" ", "-")}`,
    ),
  ];
}

const deadOf = (addresses: string[]): string[] =>
  [...new Set(addresses)].filter((it) => !resolves(it));

const skip = lacksHistory();

test("the addresses in messages, alerts and charts exist", () => {
  const files = globSync(
    ["bin/*", "e2e/demo.sh", "{src,charts,crds,manifests}/**/*.{ts,yaml,tpl,txt,json}"],
    { cwd: root },
  );
  const addresses = files.flatMap((file) => addressesIn(read(file)));
  assert.ok(addresses.includes("docs/runbooks/quorum-lost.md"));
  assert.deepEqual(deadOf(addresses), []);
});

test("the addresses that the previous release prints still exist", { skip }, () => {
  const paths = ["src", "charts", "crds", "manifests", ":!*.md"];
  const printed = addressesIn(git("grep", "-hE", "docs/|runbook", latestRelease, "--", ...paths));
  // Alerts compute a runbook's name from a reason, so every runbook counts as printed.
  const runbooks = git("ls-tree", "--name-only", latestRelease, "docs/runbooks/");
  assert.deepEqual(deadOf([...printed, ...runbooks.trim().split("\n")]), []);
});

test("the check finds each form of a dead address", () => {
  const source = `fail("see docs/tls.md, or docs/tls.md#gone; see No more in docs/tls.md");
    runbook: alert.md
    Reason: { runbook: "reason" }`;
  assert.deepEqual(deadOf(addressesIn(source)), [
    "docs/tls.md#gone",
    "docs/runbooks/alert.md",
    "docs/runbooks/reason.md",
    "docs/tls.md#no-more",
  ]);
});
