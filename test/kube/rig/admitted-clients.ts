// A real member on loopback, with the Secret and the TLS flags that a cluster's pods get.

import { get, type RequestOptions } from "node:https";
import { api, getCluster } from "../../../rigs/kube/environment.ts";
import { Member, quoin } from "../../../rigs/members/member.ts";
import { freePorts } from "../../../rigs/network/free-ports.ts";
import { writeText } from "../../../rigs/tls/certificates.ts";
import {
  memberSecretName,
  operatorSecretName,
  tlsArgs,
} from "../../../src/operator/cluster/objects/index.ts";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import { resources, type Secret } from "../../../src/operator/types/index.ts";
import { tempDir } from "../../process/backup/backup-rig.ts";

export async function filesOf(name: string) {
  const secret = await api.get<Secret>(resources.secrets, "default", name);
  const file = (key: string) => Buffer.from(textOf(secret, key));
  return { ca: file("ca.crt"), cert: file("tls.crt"), key: file("tls.key") };
}

/** Starts a member with its files in `folder`. */
export async function startRealMember(cluster: string, folder: string): Promise<Member> {
  const live = await getCluster(cluster);
  const { ca, cert, key } = await filesOf(memberSecretName(live, "client"));
  writeText(folder, "ca.crt", ca);
  writeText(folder, "tls.crt", cert);
  writeText(folder, "tls.key", key);
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const member = new Member({
    program: quoin,
    name: "m",
    folder,
    clientPort,
    peerPort,
    initialCluster: `m=https://127.0.0.1:${peerPort}`,
    flags: tlsArgs(live).map((arg) => arg.replace(/=\/.*\//, `=${folder}/`)),
    tls: await filesOf(operatorSecretName(live)),
  });
  member.start();
  return member;
}

/** Returns the Secrets whose certificates the client port accepts. All clients trust the member. */
export async function admittedClients(cluster: string, secrets: string[]): Promise<string[]> {
  await using dir = await tempDir();
  await using member = await startRealMember(cluster, dir.path);
  await member.ready();
  const { ca } = await filesOf(memberSecretName(await getCluster(cluster), "client"));
  const admitted: string[] = [];
  for (const secret of secrets) {
    if (await isServed(member, { ...(await filesOf(secret)), ca })) admitted.push(secret);
  }
  return admitted;
}

/** Uses HTTP, which fails at once. The gRPC client would retry until its deadline. */
function isServed(member: Member, tls: RequestOptions): Promise<boolean> {
  return new Promise((resolve) => {
    get(`${member.endpoint}/version`, { ...tls, agent: false }, (response) => {
      resolve(response.resume().statusCode === 200);
    }).on("error", () => resolve(false));
  });
}
