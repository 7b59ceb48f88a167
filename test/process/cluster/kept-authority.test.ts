// Clients with their old files meet a real member that has the Secrets of a new cluster.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { writeText } from "../../../rigs/tls/certificates.ts";
import { Client, isEtcdError, type TlsOptions } from "../../../src/client/index.ts";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import type { Secret } from "../../../src/operator/types/index.ts";
import { AuthWorld } from "../../operator/auth/auth-world.ts";
import { run } from "../../operator/story.ts";
import { applied, secretIn, stripped } from "../../operator/tls/kept.ts";
import type { World } from "../../operator/world.ts";

function formed(...secrets: Secret[]): World {
  const world = applied(Date.now(), secrets);
  run(world);
  return world;
}

const filesOf = (secret: Secret | undefined): TlsOptions => ({
  ca: Buffer.from(textOf(secret, "ca.crt")),
  cert: Buffer.from(textOf(secret, "tls.crt")),
  key: Buffer.from(textOf(secret, "tls.key")),
});

/** The Secret that the EtcdUser `shop` gets in this cluster. */
function secretOfUser(world: World): Secret | undefined {
  const auth = new AuthWorld();
  auth.nowMs = world.nowMs - 60_000;
  for (const [name, secret] of world.secrets) auth.secrets.set(name, secret);
  auth.user("shop");
  auth.run();
  return [...auth.secrets.values()].find((it) => textOf(it, "username") === "shop");
}

async function startMember(world: World, folder: string): Promise<Member> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const file = (key: string): string =>
    writeText(folder, key, textOf(secretIn(world, "a-server"), key));
  const flags = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${file("tls.crt")}`,
    `--${side}key-file=${file("tls.key")}`,
    `--${side}trusted-ca-file=${file("ca.crt")}`,
    `--${side}client-cert-auth`,
  ]);
  const initialCluster = `m=https://127.0.0.1:${peerPort}`;
  const tls = filesOf(secretIn(world, "a-operator"));
  const options = { name: "m", folder, clientPort, peerPort, initialCluster, flags, tls };
  const member = new Member({ program: quoin, ...options });
  member.start();
  return member;
}

test("a cluster with the kept CA serves an old application and an old EtcdUser, and no other cluster's", async () => {
  const lost = formed();
  using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-kept-ca-"));
  await using member = await startMember(formed(stripped(secretIn(lost))), folder.path);
  await member.ready();
  const connect = (tls: TlsOptions): Client => new Client({ endpoints: [member.endpoint], tls });
  using application = connect(filesOf(secretIn(lost, "a-client")));
  await application.kv.put("/shop/a", "1");

  // A restore brings the users and roles back with the data.
  using root = member.client();
  await root.auth.roleAdd("shop");
  await root.auth.roleGrantPermission("shop", 2, { key: "/shop/", rangeEnd: "/shop0" });
  for (const name of ["root", "shop"]) {
    await root.auth.userAdd(name, "", { noPassword: true });
    await root.auth.userGrantRole(name, name);
  }
  await root.auth.enable();
  const files = filesOf(secretOfUser(lost));
  using user = connect(files);
  await user.kv.put("/shop/b", "2");
  await assert.rejects(user.kv.put("/billing", ""), (it) => isEtcdError(it, "PermissionDenied"));

  using stranger = connect({ ...filesOf(secretOfUser(formed())), ca: files.ca! });
  await assert.rejects(stranger.kv.put("/shop/c", "3", { signal: AbortSignal.timeout(3000) }));
  assert.equal((await root.kv.get("/shop/", { prefix: true })).kvs.length, 2);
});
