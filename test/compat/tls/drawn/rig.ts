// Starts the three programs, and lets the judge compare them.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { root } from "../../../../rigs/checkout.ts";
import { lacksHistory, toolFolder, unpack } from "../../../../rigs/members/member.ts";
import { commitOf } from "../../../../rigs/releases.ts";
import type { Case } from "./cases.ts";
import { Judge } from "./judge.ts";
import { loadQuoin, startGo } from "./programs.ts";

const goFolder = toolFolder("tls-peer");

export const needsOracles = { skip: goFolder === undefined ? "needs Go" : lacksHistory() };

export async function assertAgreement(t: TestContext, cases: readonly Case[]): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-drawn-"));
  using go = startGo(goFolder!);
  // The last release in which OpenSSL alone judges certificates.
  const release = await loadQuoin(unpack(commitOf["0.12"], folder.path));
  const judge = new Judge({ go, release, quoin: await loadQuoin(root) }, folder.path);
  const faults: string[] = [];
  for (const drawn of cases) faults.push(...(await judge.faultsOf(drawn)));
  for (const [answers, count] of judge.counts) t.diagnostic(`${answers}: ${count}`);
  assert.deepEqual(faults, []);
}
