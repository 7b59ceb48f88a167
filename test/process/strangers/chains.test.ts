// A flood of refused chains changes no verdict on a real chain. The listener runs in this process.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { type Certificate, dnsName, newAuthority } from "../../compat/tls/drawn/certificate.ts";
import { Rig } from "../../tls/rig.ts";
import { leafBy, onlyForGo, type Pair, pairOf, pairs, pemOf, root } from "./chains.ts";

async function listenerTrusting(...cas: Certificate[]) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-chains-"));
  const trustedCaFile = writeText(folder.path, "ca.crt", cas.map(pemOf).join(""));
  const rig = await Rig.start({ ...writePair(folder.path, "own", pairs.member), trustedCaFile });
  const ask = (pair: Pair) =>
    rig.ask({ ...pair, rejectUnauthorized: false, ciphers: "DEFAULT@SECLEVEL=0" });
  /** Afterwards, clients are first judged by their linked chains. */
  const flood = async (): Promise<void> => {
    for (let i = 0; i < 30; i++) assert.equal(await ask(pairs.long), "refused");
  };
  const close = () => rig[Symbol.asyncDispose]().finally(folder.remove);
  return { ask, flood, [Symbol.asyncDispose]: close };
}

const large = (cert: Certificate): Certificate => ({
  ...cert,
  key: { ...cert.key, type: "RSA-4096" },
  alternativeNames: Array.from({ length: 400 }, (_, i) =>
    dnsName(`etcd-${i}.etcd.production.svc.cluster.local`),
  ),
});

test("four certificates of RSA 4096 with 400 names each pass both checks, also in a flood", async () => {
  const top = large(newAuthority("top"));
  const upper = large(newAuthority("upper", top));
  const lower = large(newAuthority("lower", upper));
  const leaf = large(leafBy(lower));
  await using listener = await listenerTrusting(top);
  for (const when of ["at rest", "in a flood"]) {
    assert.equal(await listener.ask(pairOf(leaf, lower, upper, top)), "served", when);
    assert.equal(await listener.ask(pairOf(onlyForGo(leaf), lower, upper, top)), "served", when);
    assert.equal(await listener.ask(pairOf(onlyForGo(leaf), upper, top)), "refused", when);
    await listener.flood();
  }
});

test("several trusted intermediates change no verdict in a flood", async () => {
  const upper = newAuthority("upper", root);
  const middle = newAuthority("middle", upper);
  const lower = newAuthority("lower", middle);
  await using listener = await listenerTrusting(root, upper, middle);
  await listener.flood();
  assert.equal(await listener.ask(pairOf(onlyForGo(leafBy(lower)), lower)), "served");
});

test("two trusted CAs that have signed each other do not stop the listener in a flood", async () => {
  const one = newAuthority("one");
  const other = newAuthority("other", one);
  one.issuer = other;
  await using listener = await listenerTrusting(root, one, other);
  await listener.flood();
  assert.equal(await listener.ask(pairOf(onlyForGo(leafBy(one)))), "served");
});
