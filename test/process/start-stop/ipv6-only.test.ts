// On a host whose interfaces have only IPv6 addresses, `localhost` still leads to 127.0.0.1.
// The file runs itself again in a network namespace that is such a host.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { bareEnvironment, Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { until } from "../../../rigs/until.ts";
import { get } from "../../../src/operator/etcd/page.ts";
import { tempDir } from "../backup/backup-rig.ts";
import { Site } from "../undo/rig.ts";

const setUp =
  "ip link set lo up && ip link add v0 type veth peer name v1 && " +
  'ip addr add 2001:db8::1/64 dev v0 nodad && ip link set v0 up && exec "$@"';
const onSuchHost = (...command: string[]) =>
  spawnSync("unshare", ["--net", "sh", "-c", setUp, "sh", ...command], {
    env: { ...bareEnvironment(), IS_IPV6_ONLY: "1" },
    encoding: "utf8",
  });
const byName = (url: string): string => url.replace("127.0.0.1", "localhost");

if (process.env["IS_IPV6_ONLY"] === undefined) {
  const skip =
    onSuchHost("true").status !== 0 && "needs iproute2 and a network namespace with IPv6";
  test("localhost is reached on a host with only IPv6", { skip }, () => {
    const { status, stdout, stderr } = onSuchHost(process.execPath, import.meta.filename);
    assert.equal(status, 0, stdout + stderr);
  });
} else {
  test("by etcdctl, a backup, the operator and both proxies", async (t) => {
    await using site = await Site.start(quoin);
    const url = byName(site.member.endpoint);
    await site.run(`env ETCDCTL_ENDPOINTS=${url} etcdctl put k v`);
    await site.run(`quoin backup save backups --endpoints=${url}`);
    assert.equal((await get(`${url}/version`, undefined, t.signal)).resume().statusCode, 200);
    for (const proxy of ["gateway", "grpc-proxy"]) {
      const address = `localhost:${await freePorts(1)}`;
      site.spawn(`etcd ${proxy} start --endpoints=${url} --listen-addr=${address}`);
      await until(`the ${proxy}`, () => site.run(`env ETCDCTL_ENDPOINTS=${address} etcdctl get k`));
    }
  });

  test("by peers", async () => {
    await using dir = await tempDir();
    const [clientA = 0, clientB = 0, peerA = 0, peerB = 0] = await freePorts(4);
    const initialCluster = `a=http://localhost:${peerA},b=http://localhost:${peerB}`;
    const common = { program: quoin, folder: dir.path, host: "localhost", initialCluster };
    await using a = new Member({ ...common, name: "a", clientPort: clientA, peerPort: peerA });
    await using b = new Member({ ...common, name: "b", clientPort: clientB, peerPort: peerB });
    for (const member of [a, b]) member.start();
    await Promise.all([a.ready(), b.ready()]);
  });

  test("as a remote storage", async () => {
    await using site = await Site.start(quoin);
    const [port] = await freePorts(1);
    let requests = 0;
    await using server = createServer((_, response) => {
      requests++;
      response.writeHead(403).end();
    });
    await once(server.listen(port, "127.0.0.1"), "listening");
    const keys =
      "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true";
    const line = `env ${keys} quoin backup list s3://backups --s3-endpoint=http://localhost:${port}`;
    const { stderr } = await site.spawn(line).ended;
    assert.ok(requests > 0, stderr);
  });
}
