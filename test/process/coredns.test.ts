// The recipe for CoreDNS in docs/integrations.md, on one member with mutual TLS.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { Page, Shell } from "../../rigs/manual-page.ts";
import { Member, quoin, toolFolder } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writePair,
  writeText,
} from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";

const page = new Page("docs/integrations.md");
const tools = toolFolder("coredns");
const skip = tools === undefined && "needs Go";

test("CoreDNS serves the recipe's record until it is deleted", { skip }, async () => {
  using shell = new Shell({ PATH: `${join(root, "bin")}:${process.env["PATH"]}` });
  const { folder } = shell;
  const [clientPort, peerPort, dnsPort] = (await freePorts(3)) as [number, number, number];
  const ca = authority("orders");
  const user = leaf(ca, { commonName: "root", usages: ["client"] });
  writePair(folder, "tls", user);
  await using member = new Member({
    program: quoin,
    name: "m",
    folder,
    clientPort,
    peerPort,
    initialCluster: `m=https://127.0.0.1:${peerPort}`,
    flags: writeMemberTls(folder, ca, leaf(ca)).flags,
    tls: clientTls(ca, user),
  });
  member.start();
  await member.ready();

  const onLoopback = (text = ""): string =>
    text
      .replaceAll("/etc/etcd", folder)
      .replace("https://orders-client.shop.svc:2379", member.endpoint)
      .replace("example.test {", `example.test:${dnsPort} {\nbind 127.0.0.1`);
  const corefile = onLoopback(page.blocks.find((it) => it.heading === "CoreDNS")?.text);
  const flags = ["-quiet", "-conf", writeText(folder, "Corefile", corefile)];
  using _coredns = spawn(`${tools}/coredns`, flags, { stdio: ["ignore", "ignore", "inherit"] });
  await shell.run(onLoopback(page.commands("CoreDNS")));

  const name = "www.example.test";
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dnsPort}`]);
  await until("CoreDNS to answer", () => resolver.resolve4(name));
  assert.deepEqual(await resolver.resolve4(name), ["192.0.2.10"]);
  assert.equal((await resolver.resolveSrv(name))[0]?.port, 8080);
  using client = member.client();
  await client.kv.delete("/skydns/test/example/www");
  await assert.rejects(resolver.resolve4(name), { code: "ENOTFOUND" });
});
