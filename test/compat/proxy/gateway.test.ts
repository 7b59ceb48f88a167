// `etcd gateway start`, beside etcd's.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { etcdctl, needsEtcd, ours, refusal, startCluster, startProxy, theirs } from "./rig.ts";

async function serve(
  t: TestContext,
  port: number,
  onSocket: (socket: Socket) => void,
): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, onSocket).listen(port, "127.0.0.1");
  t.after(() => void server.close());
  await once(server, "listening");
  return server;
}

const dial = (address: string): Socket => connect(Number(address.split(":")[1]), "127.0.0.1");
const greeting = async (address: string): Promise<string> => String(await buffer(dial(address)));

for (const [name, program] of Object.entries({ etcd: theirs, Quoin: ours })) {
  test(`${name}: endpoints take turns, and one that failed comes back`, needsEtcd, async (t) => {
    const ports = await freePorts(3);
    const start = (at: number) =>
      serve(t, ports[at] as number, (socket) =>
        socket
          .on("error", () => undefined)
          .end(String(at))
          .resume(),
      );
    const servers = await Promise.all([0, 1, 2].map(start));
    const endpoints = ports.map((port, at) => `${at ? "http://" : ""}127.0.0.1:${port}`);
    const { address } = await startProxy(t, program, "gateway", endpoints, ["--retry-delay=50ms"]);
    const six = async (): Promise<string> => {
      let answers = "";
      for (let i = 0; i < 6; i++) answers += await greeting(address);
      return answers;
    };
    assert.equal(await six(), "012012");
    servers[1]?.close();
    assert.equal(await six(), "020202");
    await start(1);
    await until("the endpoint's return", async () => (await greeting(address)) === "1");
  });
}

test("etcdctl and HTTP reach a member, and SIGTERM ends the gateway", needsEtcd, async (t) => {
  const [member] = await startCluster(t, theirs);
  const { url, child } = await startProxy(t, ours, "gateway", [member!.endpoint]);
  assert.equal(await etcdctl(url, "put a 1"), "OK\n");
  assert.equal(await etcdctl(member!.endpoint, "get a"), "a\n1\n");
  assert.match(await (await fetch(`${url}/version`)).text(), /etcdserver/);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [null, "SIGTERM"]);
});

test("a lone endpoint is used again at once, and each end of a connection is passed on", async (t) => {
  const [port = 0] = await freePorts(1);
  const { address } = await startProxy(t, ours, "gateway", [`127.0.0.1:${port}`]);
  assert.equal(await greeting(address), "");
  const open = new Set<Socket>();
  await serve(t, port, (socket) => {
    open.add(socket);
    socket.on("error", () => undefined).on("close", () => open.delete(socket));
    socket.pipe(socket);
  });
  const bytes = randomBytes(8 << 20);
  assert((await buffer(dial(address).end(bytes))).equals(bytes));
  const client = dial(address);
  client.write("x");
  await once(client, "data");
  client.resetAndDestroy();
  await until("the member's connections to close", () => open.size === 0);
});

test("a mistake is refused with its value and what to do", async (t) => {
  const taken = ((await serve(t, 0, () => undefined)).address() as AddressInfo).port;
  const [free] = await freePorts(1);
  const own = `--endpoints=127.0.0.1:${free}`;
  const mistakes: [string, RegExp][] = [
    ["--endpoints=m1", /--endpoints has "m1". Write HOST:PORT/],
    ["--endpoints=", /--endpoints is empty/],
    [`--listen-addr=127.0.0.1:70000 ${own}`, /--listen-addr has "127.0.0.1:70000"/],
    [
      `--listen-addr=127.0.0.1:${taken} ${own}`,
      /already in use.*Give --listen-addr a free address/,
    ],
    [`--listen-addr=127.0.0.1:${free} --endpoints=localhost:${free}`, /is this proxy/],
    [`--retry-delay=-1s ${own}`, /--retry-delay=-1s is negative/],
  ];
  for (const [flags, expected] of mistakes) {
    assert.match(
      await refusal(t, ours, `gateway start --listen-addr=127.0.0.1:0 ${flags}`),
      expected,
    );
  }
  assert.match(await refusal(t, ours, `gateway ${own}`), /Write "etcd gateway start"/);
});
