// Sends SIGTERM while a new member waits to join (--quoin-join-wait). It must end at once by that
// signal, during or between requests, and leave its directory empty.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";

/** A peer that accepts connections and never answers. */
async function silentPeer() {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on("error", () => undefined));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    port: (server.address() as AddressInfo).port,
    asked: () => sockets.size > 0,
    [Symbol.dispose]: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}

test("SIGTERM ends --quoin-join-wait at once", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const silent = stack.use(await silentPeer());
  const [clientPort = 0, peerPort = 0, nobody = 0] = await freePorts(3);
  const cases = [
    { name: "between", port: nobody, when: "waiting until the cluster knows this member" },
    { name: "amid", port: silent.port, when: undefined },
  ];
  for (const { name, port, when } of cases) {
    const initialCluster = `${name}=http://127.0.0.1:${peerPort},other=http://127.0.0.1:${port}`;
    const flags = ["--initial-cluster-state=existing", "--quoin-join-wait=1h"];
    const ends = { clientPort, peerPort, initialCluster, flags };
    const member = stack.use(new Member({ program: quoin, name, folder, ...ends }));
    member.start();
    await until(
      `${name}: the question`,
      () => (when === undefined ? silent.asked() : member.logTail().includes(when)),
      120,
    );
    member.signal("SIGTERM");
    await until(`${name}: the end; its log: ${member.logFile}`, () => !member.running, 120);
    assert.equal(member.killedBy, "SIGTERM", member.logTail());
    assert.match(member.logTail(), /received signal; shutting down/);
    assert.equal(existsSync(join(member.dataDir, "member")), false);
  }
});

test("with --quoin-quick-learners a member that starts before it is added joins in the same run", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-process-"));
  await using stack = new AsyncDisposableStack();
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const quick = "--quoin-quick-learners";
  const first = stack.use((await createMembers(quoin, folder, 1, [quick]))[0] as Member);
  first.start();
  await first.ready();
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const initialCluster = `early=http://127.0.0.1:${peerPort},${first.name}=${first.peerUrl}`;
  const ends = {
    clientPort,
    peerPort,
    initialCluster,
    flags: ["--initial-cluster-state=existing", quick],
  };
  const early = stack.use(new Member({ program: quoin, name: "early", folder, ...ends }));
  early.start();
  await until("its wait", () => early.logTail().includes("waiting until the cluster knows"), 120);
  const client = stack.use(first.client());
  await client.cluster.memberAdd([early.peerUrl], { learner: true });
  await until("its name in the list", async () =>
    (await client.cluster.memberList()).members.some((m) => m.name === "early"),
  );
});
