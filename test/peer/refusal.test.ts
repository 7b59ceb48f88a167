import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createSecureContext } from "node:tls";
import { authority, leaf, writePair, writeText } from "../../rigs/tls/certificates.ts";
import { localAddress } from "../../src/assembly/network/local-address.ts";
import { MessageType } from "../../src/core/raft/index.ts";
import { createClock } from "../../src/io/index.ts";
import { askPeer } from "../../src/peer/index.ts";
import { noMetrics } from "../../src/peer/settings.ts";
import type { Clock, Logger } from "../../src/ports/index.ts";
import { parseServerConfig } from "../../src/server/config/index.ts";
import { TlsContexts } from "../../src/tls/index.ts";
import { files } from "../tls/rig.ts";
import { holds, message, one, quiet, Rig, testCluster, two } from "./rig.ts";

const folder = mkdtempSync(join(tmpdir(), "quoin-refusal-"));
after(() => rmSync(folder, { recursive: true, force: true }));
const ca = authority("members");
const trustedCaFile = writeText(folder, "ca.crt", ca.cert);

/** A member with this certificate CN that accepts the CN `allowed`. Its log is captured. */
async function member(id: typeof one, commonName: string, allowed: string, clock?: Clock) {
  const own = files({
    ...writePair(folder, `${commonName}-${allowed}`, leaf(ca, { commonName })),
    trustedCaFile,
    clientCertAuth: true,
    allowedCns: [allowed],
  });
  const lines: string[] = [];
  const warn: Logger["warn"] = (msg, fields) => void lines.push(`${msg}: ${fields?.["error"]}`);
  const logger: Logger = { ...quiet, warn, child: () => logger };
  const times = { dialRetryMs: 1, dialRetryMaxMs: 2, refusedRetryMaxMs: 64, probeIntervalMs: 5 };
  const tls = new TlsContexts({ files: own, logger });
  const probed: (typeof one)[] = [];
  const metrics = { ...noMetrics, roundTrip: (peer: typeof one) => void probed.push(peer) };
  const more = { tls, logger, times, metrics, ...(clock && { clock }) };
  const rig = await new Rig(id, testCluster, [], more).listen("https://127.0.0.1:0");
  return { rig, lines, probed };
}

const alert = "remote error: tls: bad certificate";
const dialled = "cannot connect to remote peer; this member's certificate is refused";
const accepted = "rejected connection on peer endpoint";

test("a member whose certificate is refused logs Go's text and backs off", async () => {
  const pauses: number[] = [];
  const real = createClock();
  const clock: Clock = Object.create(real, {
    after: {
      value: (ms: number, f: () => void) => {
        pauses.push(ms);
        return real.after(ms, f);
      },
    },
  });
  const good = await member(one, "good", "good");
  const bad = await member(two, "bad", "good", clock);
  bad.rig.transport.addPeer(one, [good.rig.url]);
  await holds(() => bad.lines.includes(`${dialled}: ${alert}`));
  await holds(() => pauses.includes(64));
  assert.equal(bad.lines.filter((line) => line.startsWith(dialled)).length, 1);
  assert.ok(good.lines.includes(`${accepted}: client certificate authentication failed`));
  await Promise.all([good.rig.close(), bad.rig.close()]);
});

test("a member whose certificate is no longer refused resumes streams, probes and posts", async () => {
  const good = await member(one, "good", "good");
  const renewed = await member(two, "old", "good");
  // Without a URL this member cannot dial, so the other has no stream to write to.
  good.rig.transport.addPeer(two, []);
  renewed.rig.transport.addPeer(one, [good.rig.url]);
  await holds(() => renewed.lines.includes(`${dialled}: ${alert}`));
  writePair(folder, "old-good", leaf(ca, { commonName: "good" }));
  await holds(() => renewed.rig.transport.activePeers() === 1);
  await holds(() => renewed.probed.includes(one));
  renewed.rig.transport.send([message({ type: MessageType.MsgHeartbeat, to: one, from: two })]);
  await holds(() => good.rig.got.length === 1);
  await Promise.all([good.rig.close(), renewed.rig.close()]);
});

test("a dialled member is notified of its rejected certificate, even if it rejects the caller's", async () => {
  const good = await member(one, "good", "good");
  for (const allowed of ["good", "bad"]) {
    const bad = await member(two, "bad", allowed);
    good.rig.transport.addPeer(two, [bad.rig.url]);
    await holds(() => bad.lines.includes(`${accepted}: ${alert}`));
    good.rig.transport.removePeer(two);
    await bad.rig.close();
  }
  const own = "cannot connect to remote peer; the remote peer's certificate is refused";
  assert.ok(good.lines.includes(`${own}: client certificate authentication failed`));
  await good.rig.close();
});

test("a chain that is not trusted, has expired or is missing is refused in Go's words, too", async () => {
  const good = await member(one, "good", "good");
  const stranger = authority("strangers");
  const own = [leaf(stranger), leaf(ca, { expired: true }), undefined];
  const said = ["unknown certificate authority", "expired certificate", "certificate required"];
  const logged = [
    "tls: failed to verify certificate: x509: certificate signed by unknown authority",
    "tls: failed to verify certificate: x509: certificate has expired or is not yet valid",
    "tls: client didn't provide a certificate",
  ];
  for (const [i, pair] of own.entries()) {
    const shown = pair && writePair(folder, `own-${i}`, pair);
    const context = createSecureContext({
      ca: [ca.cert],
      ...(shown && { cert: readFileSync(shown.certFile), key: readFileSync(shown.keyFile) }),
    });
    const tls = { dialOptions: () => ({ secureContext: context, servername: "" }) };
    const question = { path: "/members", timeoutMs: 60_000, tls: tls as unknown as TlsContexts };
    const { status, body } = await askPeer(good.rig.url, question);
    assert.equal(`${status} ${Buffer.from(body)}`, `495 remote error: tls: ${said[i]}`);
    assert.ok(good.lines.includes(`${accepted}: ${logged[i]}`), good.lines.join("\n"));
  }
  await good.rig.close();
});

test("a certificate that names one local address is taken when its member dials from there", async () => {
  const filesOf = (name: string, hosts: string[]) =>
    files({ ...writePair(folder, name, leaf(ca, { hosts })), trustedCaFile, clientCertAuth: true });
  const lines: string[] = [];
  const warn: Logger["warn"] = (_msg, fields) => void lines.push(String(fields?.["error"]));
  const logger: Logger = { ...quiet, warn, child: () => logger };
  const tls = new TlsContexts({ files: filesOf("a", ["127.0.0.1"]), logger });
  const a = await new Rig(one, testCluster, [], { tls, logger, checksAddress: true }).listen(
    "https://127.0.0.1:0",
  );
  a.transport.addPeer(two, ["http://127.0.0.1:1"]);
  const bound = new TlsContexts({ files: filesOf("b", ["127.0.0.2"]), logger: quiet });
  for (const from of [undefined, "127.0.0.2"]) {
    const b = new Rig(two, testCluster, [], { tls: bound, localAddress: from });
    b.transport.addPeer(one, [a.url]);
    const refused = "x509: certificate is valid for 127.0.0.2, not 127.0.0.1";
    if (from === undefined) await holds(() => lines.includes(refused));
    else await holds(() => b.transport.activePeers() === 1);
    await b.close();
  }
  await a.close();
});

test("localAddress() takes the first advertised address that other machines can reach", () => {
  const of = (urls: string, gate = true): string | undefined => {
    const flags = [
      `--initial-advertise-peer-urls=${urls}`,
      `--feature-gates=SetMemberLocalAddr=${gate}`,
    ];
    const parsed = parseServerConfig(flags, {});
    assert.ok(parsed.kind === "config", JSON.stringify(parsed));
    return localAddress(parsed.config, quiet);
  };
  const urls = "https://127.0.0.1:1,https://10.0.0.7:1,https://a.example:1";
  assert.equal(of(urls), "10.0.0.7");
  assert.equal(of(urls, false), undefined);
  assert.equal(of("https://[fd00::7]:1,https://[::1]:1,https://0.0.0.0:1"), "fd00::7");
  assert.equal(of("https://localhost:1"), undefined);
});
