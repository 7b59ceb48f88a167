// A member's verdict on a client's chain depends neither on the client's program nor on how its bytes arrive.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../../rigs/checkout.ts";
import { toolFolder } from "../../../../rigs/members/member.ts";
import { relayByRecords } from "../../../tls/records.ts";
import { nameOf, singleCases } from "./cases.ts";
import { oddChains } from "./odd-chains.ts";
import { loadQuoin, startGo } from "./programs.ts";
import { needsOracles } from "./rig.ts";
import { type Files, type Oddity, Setup } from "./setup.ts";

/** Whether the echo of curl's request comes back. */
async function isCurlServed(
  socket: string,
  { certFile, keyFile, maxVersion }: Files,
): Promise<boolean> {
  const version = maxVersion.slice("TLSv".length);
  const flags = ["--silent", "--insecure", "--no-buffer", "--no-alpn", "--http0.9"];
  const identity = ["--cert", certFile!, "--key", keyFile!, "--tls-max", version];
  const curl = spawn("curl", [...flags, ...identity, "--unix-socket", socket, "https://member/"]);
  let isServed = false;
  curl.stdout.once("data", () => {
    isServed = true;
    curl.kill();
  });
  await once(curl, "close");
  return isServed;
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

/** OpenSSL then tries only the first CA with the issuer's name. */
const withoutKeyId: Oddity = {
  name: "no ID of the issuer's key",
  aspect: "chain",
  apply({ leaf }) {
    leaf.extensions.authorityKeyId = undefined;
  },
};

const chainCases = [
  ...singleCases.filter((drawn) => drawn.every(({ aspect }) => aspect === "chain")),
  ...oddChains.map((oddity) => [oddity, withoutKeyId]),
];

for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
  test(`each chain has one verdict with ${maxVersion}`, needsOracles, async (t) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-clients-"));
    using go = startGo(toolFolder("tls-peer")!);
    const quoin = await loadQuoin(root);
    const socket = (name: string): string => join(folder.path, `${name}.socket`);
    await using _relay = await relayByRecords(socket("relay"), socket("quoin"));
    const faults: string[] = [];
    let servedCurls = 0;
    for (const drawn of chainCases) {
      const setup = Object.assign(new Setup(drawn), { maxVersion });
      const { verifier, holder, rawHolder } = setup.write(folder.path);
      await using listener = await quoin.listen(socket("quoin"), verifier).catch(() => undefined);
      if (listener === undefined) continue;
      const note = (what: string): number =>
        faults.push(`${nameOf(drawn)}: ${what}: ${listener.refusal()}`);

      const isAccepted = await succeeds(go.dial(socket("quoin"), rawHolder));
      const isAcceptedByRecords = await succeeds(go.dial(socket("relay"), rawHolder));
      if (isAccepted !== isAcceptedByRecords) note("Go's client, record by record");
      if (!isAccepted) continue;

      // curl cannot load every chain. It can load those with which etcd serves it.
      if (!(await succeeds(go.listen(socket("go"), verifier)))) continue;
      if (!(await isCurlServed(socket("go"), holder))) continue;
      if (await isCurlServed(socket("quoin"), holder)) servedCurls++;
      else note("curl");
    }
    assert.deepEqual(faults, []);
    t.diagnostic(`${chainCases.length} chains, of which curl was served with ${servedCurls}`);
    assert.ok(servedCurls > chainCases.length / 10);
  });
}
