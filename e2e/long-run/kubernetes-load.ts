// A real kube-apiserver that keeps its data in the cluster, and the writers that load it.

import { randomBytes } from "node:crypto";
import { mkdtempDisposableSync, renameSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { admin, startApiServer } from "../../rigs/kube/api-server.ts";
import { TcpProxy } from "../../rigs/network/tcp-proxy.ts";
import type { Resource } from "../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";
import { splitBundle } from "../../src/pki/index.ts";
import { Churn } from "../kubernetes/churn.ts";
import { configMaps, createNamespace, makeConfigMap, namespace } from "../kubernetes/story.ts";
import { credentialsIn, until } from "../rig/index.ts";
import type { Chores } from "./chores.ts";
import { cluster } from "./site.ts";

const restingObjects = 250;
const events: Resource = { group: "", apiVersion: "v1", kind: "Event", plural: "events" };
/** 8 KB that hardly compress, so that the log's files and the engine's buffers fill many times. */
const make = (name: string): KubeObject =>
  makeConfigMap(name, randomBytes(6000).toString("base64"));

/** `stack` gets everything that has to be ended. */
export async function startKubernetesLoad(
  stack: AsyncDisposableStack,
  chores: Chores,
): Promise<Churn> {
  const folder = stack.use(mkdtempDisposableSync(`${tmpdir()}/quoin-long-`)).path;
  /** Does a kubelet's work, and returns the trusted CAs. */
  const writeFiles = async (): Promise<string[]> => {
    const { ca, cert, key } = await credentialsIn(cluster.namespace, "apiserver-credentials");
    for (const [name, text] of Object.entries({ ca, identity: `${cert}\n${key}` })) {
      writeFileSync(`${folder}/next`, text);
      renameSync(`${folder}/next`, `${folder}/${name}`);
    }
    return splitBundle(ca.toString());
  };
  let trusted = await writeFiles();
  // The members' certificate is valid for loopback, but not for the Service's address.
  const proxy = stack.use(await TcpProxy.start((await cluster.access()).endpoints[0] ?? ""));
  const server = stack.use(
    await startApiServer("newest", undefined, [
      `--etcd-servers=${proxy.endpoint.replace("http:", "https:")}`,
      `--etcd-cafile=${folder}/ca`,
      `--etcd-certfile=${folder}/identity`,
      `--etcd-keyfile=${folder}/identity`,
      "--etcd-compaction-interval=2m",
      "--event-ttl=2m",
    ]),
  );
  const api = server.api(admin);
  await createNamespace({ api });
  for (let i = 0; i < restingObjects; i++) await api.create(configMaps, make(`resting-${i}`));

  chores.every(15, "renewing the files of kube-apiserver", async () => {
    const authorities = await writeFiles();
    if (authorities.every((it) => trusted.includes(it))) return;
    chores.say("restarting kube-apiserver, which reads its CAs only at startup");
    trusted = authorities;
    await server.stop();
    await server.start();
  });
  // Events give ever new keys, which end with their leases.
  chores.every(1, "an Event", async () => {
    const metadata = { name: "", generateName: "event-", namespace };
    const event = { apiVersion: "v1", kind: "Event", metadata, involvedObject: { namespace } };
    await until("kube-apiserver to take it", () => api.create(events, event), 120, 1000);
  });
  return stack.use(new Churn(api, configMaps, make, 3, 300));
}
