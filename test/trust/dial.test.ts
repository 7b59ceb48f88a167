// Every way in which a program dials, against servers whose chain OpenSSL refuses.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { createServer as createProxy } from "node:http";
import { Agent, type RequestOptions, request } from "node:https";
import { type AddressInfo, connect, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { after, type TestContext, test } from "node:test";
import tls from "node:tls";
import { authority, leaf, leafOnlyGoAccepts, writeText } from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import { httpAgents } from "../../src/backup/storage/remote/agents.ts";
import { dialer, parseEndpoint } from "../../src/client/tls.ts";
import { get } from "../../src/operator/etcd/page.ts";
import { ApiServerTls } from "../../src/operator/runtime/index.ts";
import { askPeer } from "../../src/peer/requests.ts";
import type { Issued } from "../../src/pki/index.ts";
import { openTunnel } from "../../src/plugin/tunnel.ts";
import { TlsContexts } from "../../src/tls/index.ts";
import { connectTls, pemDialOptions, verifyingAgent } from "../../src/trust/index.ts";
import { newAuthority } from "../compat/tls/drawn/certificate.ts";
import { leafBy, pairOf, pemOf } from "../process/strangers/chains.ts";
import { files, recordingLogger } from "../tls/rig.ts";

const folder = mkdtempDisposableSync(join(tmpdir(), "quoin-dial-"));
after(() => folder.remove());
const ca = authority("ca");
const host = "127.0.0.1";

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, host).unref(), "listening");
  return (server.address() as AddressInfo).port;
}

/** It offers sessions for resumption, and closes each connection after one response. */
async function startServer(
  t: TestContext,
  { cert, key }: Pick<Issued, "cert" | "key">,
  maxVersion: tls.SecureVersion,
) {
  const seen = { requests: 0, resumed: 0, closed: 0 };
  const server = tls.createServer({ cert, key, maxVersion }, (socket) => {
    if (socket.isSessionReused()) seen.resumed++;
    socket.on("error", () => undefined);
    socket.once("data", () => {
      seen.requests++;
      socket.end("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
    });
  });
  server.on("connection", (socket) => socket.on("close", () => seen.closed++));
  t.after(() => server.close());
  return { port: await listen(server), seen };
}

const proxyPort = await listen(
  createProxy().on("connect", ({ url = "" }, near) => {
    near.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(near, connect(Number(url.split(":")[1]), host), near, () => undefined);
  }),
);

async function ask(options: RequestOptions): Promise<void> {
  const [response] = await once(request({ host, ...options }).end(), "response");
  await once(response.resume(), "end");
}

const storage = httpAgents({}, ca.cert).httpsAgent;
const proxied = httpAgents({ HTTPS_PROXY: `http://${host}:${proxyPort}` }, ca.cert).httpsAgent;
const apiServer = new ApiServerTls({ server: `https://${host}` });
const peerTls = new TlsContexts({
  files: files({ trustedCaFile: writeText(folder.path, "ca.crt", ca.cert) }),
  logger: recordingLogger().logger,
});

/** Each sends one request, and settles with the response or the refusal. */
const ways: Record<string, (port: number) => Promise<unknown>> = {
  "the client library": (port) =>
    new Promise((resolve, reject) => {
      dialer(parseEndpoint(`${host}:${port}`), { ca: Buffer.from(ca.cert) }).connect((outcome) => {
        if (outcome instanceof Error) reject(outcome);
        else outcome.on("data", resolve).write("password");
      });
    }),
  "a peer": (port) =>
    askPeer(`https://${host}:${port}`, { path: "/", timeoutMs: 60_000, tls: peerTls }),
  "the operator's request to a member": async (port) => {
    const trust = { ca: ca.cert, cert: "", key: "", serverName: host };
    (await get(`https://${host}:${port}`, trust, new AbortController().signal)).resume();
  },
  "a request to the API server": (port) => {
    const options = { port, ca: Buffer.from(ca.cert), agent: new Agent() };
    apiServer.applyTo(options);
    return ask(options);
  },
  "a request to a storage": (port) => ask({ port, agent: storage }),
  "a request to a storage behind a proxy": (port) => ask({ port, agent: proxied }),
  "the plugin's tunnel": async (port) => {
    const path = join(folder.path, "tunnel");
    const { promise, resolve, reject } = Promise.withResolvers();
    const trust = pemDialOptions({ ca: ca.cert }, host);
    using _tunnel = await openTunnel(path, async () => connect(port, host), trust, reject);
    connect(path).on("data", resolve).on("error", reject).write("password");
    await promise;
  },
};

const elsewhere = { hosts: ["10.0.0.1"] };
const refusals: readonly (readonly [Issued, RegExp])[] = [
  [leaf(authority("ca")), /unknown authority/],
  [leafOnlyGoAccepts(ca, { expired: true }), /expired/],
  [leafOnlyGoAccepts(ca, { usages: ["client"] }), /incompatible key usage/],
  [leafOnlyGoAccepts(ca, elsewhere), /10\.0\.0\.1/],
  [leaf(ca, elsewhere), /10\.0\.0\.1/],
];

for (const version of ["TLSv1.2", "TLSv1.3"] as const) {
  for (const [name, dial] of Object.entries(ways)) {
    test(`${name} accepts a chain that only Go accepts, with ${version}`, async (t) => {
      const { port, seen } = await startServer(t, leafOnlyGoAccepts(ca), version);
      await assert.rejects(ask({ port, ca: ca.cert, agent: false }));
      await dial(port);
      await dial(port);
      assert.equal(seen.requests, 2);
    });

    test(`${name} sends nothing to a refused server, with ${version}`, async (t) => {
      for (const [pair, reason] of refusals) {
        const { port, seen } = await startServer(t, pair, version);
        await assert.rejects(dial(port), reason);
        // This one could resume the session of the first.
        await assert.rejects(dial(port), reason);
        await until("both connections to end", () => seen.closed === 2);
        assert.equal(seen.requests, 0);
      }
    });
  }

  test(`a session that OpenSSL has verified is resumed, with ${version}`, async (t) => {
    const { port, seen } = await startServer(t, leaf(ca), version);
    await ask({ port, agent: storage });
    await ask({ port, agent: storage });
    assert.equal(seen.resumed, 1);
  });
}

test("a dial ends although two trusted CAs have signed each other", async (t) => {
  const one = newAuthority("one");
  const other = newAuthority("other", one);
  one.issuer = other;
  const { port } = await startServer(t, pairOf(leafBy(one)), "TLSv1.3");
  const options = pemDialOptions({ ca: pemOf(one) + pemOf(other) });
  await ask({ port, agent: verifyingAgent(options) });
  const socket = connectTls({ ...options, host, port });
  await once(socket, "secureConnect");
  assert.ok(socket.destroy().authorized);
});
