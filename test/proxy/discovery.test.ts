import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createServer } from "node:tls";
import { authority, leaf, writeText } from "../../rigs/tls/certificates.ts";
import { Flags, parseFlags, processOutput } from "../../src/cli/index.ts";
import { createClock, createLogger } from "../../src/io/index.ts";
import { findEndpoints } from "../../src/proxy/addresses.ts";
import { gatewayFlags } from "../../src/proxy/flags.ts";

test("an SRV record counts only if its member has a certificate for the domain", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-srv-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const ca = authority("ca");
  const serve = async (name: string): Promise<number> => {
    const { cert, key } = leaf(ca, { hosts: [name, "127.0.0.1"] });
    const server = createServer({ cert, key }).listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  };
  const good = await serve("etcd.test");
  const bad = await serve("other.test");
  const find = (...more: string[]): Promise<string[]> => {
    const flags = new Flags(gatewayFlags);
    parseFlags([`--trusted-ca-file=${writeText(folder, "ca.crt", ca.cert)}`, ...more], flags);
    const host = { clock: createClock(), logger: createLogger({ write: () => undefined }) };
    const out = { ...processOutput, error: () => undefined };
    return findEndpoints({ flags, out }, "trusted-ca-file", host, async (record) =>
      (record.includes("-ssl") ? [good, bad] : [bad]).map((port) => ({ name: "127.0.0.1", port })),
    );
  };
  assert.deepEqual(await find("--discovery-srv=etcd.test"), [`https://127.0.0.1:${good}`]);
  assert.deepEqual(await find("--discovery-srv=third.test", "--endpoints=m1:1"), ["m1:1"]);
  assert.equal((await find("--discovery-srv=third.test", "--insecure-discovery")).length, 3);
});
