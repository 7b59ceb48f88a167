// Starts the clusters that the rows of bench/matrix.ts run on.

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createMembers, Member, type Program } from "../rigs/members/member.ts";
import { freePorts } from "../rigs/network/free-ports.ts";
import { until } from "../rigs/until.ts";
import { issueLeaf, makeAuthority } from "../src/pki/index.ts";
import type { MemberCount, Ports } from "./matrix.ts";
import { temporaryFolder } from "./processes.ts";

export interface Cluster {
  readonly members: readonly Member[];
  /** With TLS, the folder of ca.pem, cert.pem and key.pem. */
  readonly tlsFolder?: string;
}

const serverFlags = ["--quota-backend-bytes=8589934592", "--log-level=warn"];

/** The members are not started yet. They end with the stack. */
export async function createCluster(
  program: Program,
  count: MemberCount,
  ports: Ports,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  const folder = temporaryFolder(stack);
  if (ports === "plain") {
    const members = await createMembers(program, folder, count, serverFlags);
    return { members: members.map((member) => stack.use(member)) };
  }
  writeCertificates(folder);
  const flags = [...serverFlags, ...tlsFlags(folder)];
  const read = (name: string): Buffer => readFileSync(join(folder, `${name}.pem`));
  const tls = { ca: read("ca"), cert: read("cert"), key: read("key") };
  const free = await freePorts(3 * count);
  const places = Array.from({ length: count }, (_, i) => {
    const [clientPort = 0, peerPort = 0, httpPort = 0] = free.slice(3 * i);
    const http = `--listen-client-http-urls=https://127.0.0.1:${httpPort}`;
    const own = ports === "tlsWithHttpPort" ? [...flags, http] : flags;
    return { name: `m${i}`, clientPort, peerPort, flags: own };
  });
  const initialCluster = places.map((p) => `${p.name}=https://127.0.0.1:${p.peerPort}`).join(",");
  const members = places.map((place) =>
    stack.use(new Member({ ...place, program, folder, initialCluster, tls })),
  );
  return { members, tlsFolder: folder };
}

/** A new cluster that serves. It ends with the stack. */
export async function startCluster(
  program: Program,
  count: MemberCount,
  ports: Ports,
  stack: AsyncDisposableStack,
): Promise<Cluster> {
  execFileSync("sync"); // earlier writes must not slow this start
  const cluster = await createCluster(program, count, ports, stack);
  for (const member of cluster.members) member.start();
  await Promise.all(cluster.members.map((member) => member.ready()));
  return cluster;
}

export function leaderOf(members: readonly Member[]): Promise<Member> {
  return until("a leader", async () => {
    for (const member of members) {
      using client = member.client();
      const { leader, header } = await client.maintenance.status(member.endpoint);
      if (leader === header?.memberId) return member;
    }
    return undefined;
  });
}

function writeCertificates(folder: string): void {
  const validity = { notBefore: new Date(), notAfter: new Date(Date.now() + 86_400_000) };
  const authority = makeAuthority({ ...validity, commonName: "bench authority" });
  const leaf = issueLeaf(authority, {
    ...validity,
    commonName: "member",
    hosts: ["127.0.0.1"],
    usages: ["server", "client"],
  });
  const files = { cert: leaf.cert, key: leaf.key, ca: authority.cert };
  for (const [name, pem] of Object.entries(files)) writeFileSync(join(folder, `${name}.pem`), pem);
}

/** Clients and peers must both show a certificate, as in the operator's clusters. */
export const tlsFlags = (folder: string): string[] =>
  [
    `cert-file=${join(folder, "cert.pem")}`,
    `key-file=${join(folder, "key.pem")}`,
    `trusted-ca-file=${join(folder, "ca.pem")}`,
    "client-cert-auth",
  ].flatMap((flag) => [`--${flag}`, `--peer-${flag}`]);
