// Three members with mutual TLS and passwords, each on a disk that can hang, set up by Patroni's recipe.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { LoopDisk } from "../../../rigs/machine/loop-disk.ts";
import { Page } from "../../../rigs/manual-page.ts";
import { Member, type Program, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writePair,
} from "../../../rigs/tls/certificates.ts";
import { PermissionType } from "../../../src/client/index.ts";
import type { Backend } from "./service.ts";

export interface Host extends Backend {
  readonly member: Member;
  readonly disk: LoopDisk;
}

const page = new Page("docs/integrations.md");
const withPassword = "Patroni with a password";

/** The recipe's section `etcd3`, for certificates in `folder`. */
export function recipe(folder: string): { readonly username: string; readonly password: string } {
  const [plain, login] = ["Patroni", withPassword].map((heading) => {
    const block = page.blocks.find((it) => it.heading === heading && it.text.startsWith("etcd3:"));
    assert.ok(block, `no settings under "${heading}"`);
    return parse(block.text.replaceAll("/etc/etcd", folder)).etcd3;
  });
  return { ...plain, ...login };
}

/** The members begin as `first`. Each later start is Quoin's, and converts the data if it must. */
export async function startStore(
  stack: AsyncDisposableStack,
  folder: string,
  first: Program,
  tokenFlag: string,
): Promise<Host[]> {
  const ca = authority("orders");
  const { flags } = writeMemberTls(folder, ca, leaf(ca, { commonName: "orders-server" }));
  writePair(folder, "signer", ca);
  const script = `${page.commands(withPassword)}chown nobody ca.crt tls.crt tls.key`;
  execFileSync("sh", ["-ec", script], { cwd: folder, stdio: "pipe" });

  const peerPorts = await freePorts(3);
  const hosts: Host[] = [];
  for (const [index, peerPort] of peerPorts.entries()) {
    const [clientPort, metricsPort] = (await freePorts(2)) as [number, number];
    const disk = new LoopDisk(mkdtempSync(join(folder, "disk-")), 2 ** 30);
    stack.defer(() => disk.down());
    const member = new Member({
      program: quoin,
      name: `m${index}`,
      folder,
      clientPort,
      peerPort,
      dataDir: join(await disk.up(), "data"),
      initialCluster: peerPorts.map((port, i) => `m${i}=https://127.0.0.1:${port}`).join(),
      flags: [...flags, tokenFlag, `--listen-metrics-urls=http://127.0.0.1:${metricsPort}`],
      tls: clientTls(ca, leaf(ca, { commonName: "root" })),
      env: { ETCD_QUOIN_CONVERT_DATA_DIR: "true" },
    });
    stack.use(member).start({ program: first });
    stack.defer(() => disk.thaw());
    hosts.push({ member, disk, clientPort, metricsPort });
  }
  for (const { member } of hosts) await member.ready();

  using client = hosts[0]!.member.client();
  const { auth } = client;
  const { username, password } = recipe(folder);
  for (const name of ["root", username]) {
    await auth.roleAdd(name);
    await auth.userAdd(name, password);
    await auth.userGrantRole(name, name);
  }
  const keys = { key: "/service/", rangeEnd: "/service0" };
  await auth.roleGrantPermission(username, PermissionType.READWRITE, keys);
  await auth.enable();
  return hosts;
}
