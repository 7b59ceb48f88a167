// A cluster and its standby in two namespaces, with TLS, passwords and encryption, behind one address.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { generateX25519Identity } from "age-encryption";
import { TcpProxy } from "../../rigs/network/tcp-proxy.ts";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import type { Issued } from "../../src/pki/index.ts";
import {
  type Access,
  applySecretsAndUsers,
  Backups,
  execute,
  kubectlQuoin,
  type TestCluster,
  type TestS3,
  Writers,
} from "../rig/index.ts";
import { untilLasting } from "../rig/until-lasting.ts";

export const bucket = "archive";
export const patienceSeconds = 900;
const user = { name: "app", password: "password of app" };

const pathOf = ({ namespace, name }: TestCluster): string => `${namespace}/${name}`;
export const backupsOf = ({ namespace, name }: TestCluster): Backups =>
  new Backups(namespace, name);
export const plugin = ({ namespace }: TestCluster, ...args: string[]): Promise<string> =>
  execute([kubectlQuoin, "-n", namespace, ...args]);

const urlOf = async (cluster: TestCluster): Promise<string> =>
  (await cluster.access()).endpoints[0] ?? "";

export class TwoSites implements AsyncDisposable {
  /** Both sides get their client certificates from this CA, so that clients can move unchanged. */
  readonly ca = authority("clients of both sites");
  /** Without a password, its holder is a user with the role root. */
  readonly certificate = leaf(this.ca, { commonName: "application", usages: ["client"] });
  /** The address leads to it. */
  serving: TestCluster;
  standby: TestCluster;
  #address: TcpProxy | undefined;
  readonly #loads: Writers[] = [];

  constructor(serving: TestCluster, standby: TestCluster) {
    [this.serving, this.standby] = [serving, standby];
  }

  /** The namespaces must exist. `bootstrap` is that of the first source. */
  async start(s3: TestS3, spec: object, bootstrap?: object): Promise<void> {
    const { serving, standby } = this;
    const identity = await generateX25519Identity();
    const destination = s3.destination(bucket, "production");
    const encryption = { identitySecretRef: { name: "backup-key" } };
    const source = { location: { ...destination, cluster: pathOf(serving) } };
    const client = {
      mode: "Secret",
      secretRef: { name: "server" },
      clientSecretRef: { name: "admin" },
      applicationSecretRef: { name: "application" },
    };
    const auth = { enabled: true, secretRef: { name: "root-login" } };
    const shared = { ...spec, tls: { client }, auth };
    for (const cluster of [serving, standby]) {
      await s3.putSecret(cluster.namespace);
      await this.#applySecretsAndUsers(cluster, identity);
      const timing = { schedule: "0 3 29 2 *", continuous: {} };
      await backupsOf(cluster).makeSchedule("all", { ...timing, destination, encryption });
    }
    await serving.apply({ ...shared, bootstrap });
    await serving.statusReaches("authentication", (it) => it.auth?.enabled === true);
    await serving.reaches("Ready", "True");
    await backupsOf(serving).archiveShows(
      "all",
      "a base",
      (it) => "completeTime" in it,
      patienceSeconds,
    );
    await standby.apply({ ...shared, bootstrap: { restore: { source, encryption, standby: {} } } });
    this.#address = await TcpProxy.start(await urlOf(serving));
    // A Service without a ready pod may drop a connection's packets, and gRPC then waits for 20 s.
    this.#address.dialMs = 1000;
  }

  async #applySecretsAndUsers(cluster: TestCluster, identity: string): Promise<void> {
    const { namespace, name } = cluster;
    const files = ({ cert, key }: Issued): object => ({
      "ca.crt": this.ca.cert,
      "tls.crt": cert,
      "tls.key": key,
    });
    const hosts = [`${name}-client.${namespace}.svc`, `*.${name}-peer.${namespace}.svc`];
    const secrets = {
      server: files(leaf(this.ca, { hosts: [...hosts, "localhost", "127.0.0.1"] })),
      admin: files(leaf(this.ca, { commonName: "root", usages: ["client"] })),
      application: files(this.certificate),
      "root-login": { username: "root", password: "password of root" },
      "app-password": { password: user.password },
      "backup-key": { identity },
    };
    const authentication = { type: "Password", passwordSecretRef: { name: "app-password" } };
    await applySecretsAndUsers(cluster, secrets, {
      [user.name]: { authentication, roles: ["app"] },
      application: { authentication: { type: "ExternalCertificate" }, roles: ["root"] },
    });
  }

  /** The one address of all clients. */
  get url(): string {
    assert.ok(this.#address, "start() comes first");
    return this.#address.endpoint.replace("http:", "https:");
  }

  /** For a client that logs in with a password. */
  get access(): Access {
    const { cert, key } = this.certificate;
    const files = { ca: Buffer.from(this.ca.cert), cert: Buffer.from(cert), key: Buffer.from(key) };
    const tls = { ...files, serverName: "localhost" };
    return { endpoints: [this.url], tls, user, requestTimeoutMs: 60_000 };
  }

  /** Leads the address to the standby, which has taken over. */
  async moveClients(): Promise<void> {
    [this.serving, this.standby] = [this.standby, this.serving];
    this.#address?.leadTo(await urlOf(this.serving));
  }

  /** Waits until the plugin's checks pass. */
  async isReady(from = this.serving, to = this.standby): Promise<void> {
    const check = () => plugin(from, "switchover", from.name, `--to=${pathOf(to)}`);
    await untilLasting("the checks of a switchover to pass", check, patienceSeconds);
  }

  /** Runs the plugin, moves the clients when it says so, and resolves to what it has printed. */
  async switchOver(...flags: string[]): Promise<string> {
    await this.isReady();
    const { serving: from, standby: to } = this;
    const args = ["switchover", from.name, `--to=${pathOf(to)}`, `--timeout=${patienceSeconds}s`];
    const child = spawn(kubectlQuoin, ["-n", from.namespace, ...args, "--apply", ...flags]);
    const ended = once(child, "close");
    let text = "";
    child.stderr.on("data", (chunk: Buffer) => (text += chunk));
    for await (const line of createInterface({ input: child.stdout })) {
      text += `${line}\n`;
      if (line.includes("MOVE THE CLIENTS NOW")) await this.moveClients();
    }
    assert.deepEqual([(await ended)[0], this.serving.namespace], [0, to.namespace], text);
    return text;
  }

  /** Adds spec.pair to both clusters, beside the fields that they have. */
  async convertToPair(): Promise<void> {
    const sides = [this.serving, this.standby];
    const pair = { sides: sides.map(pathOf), primary: pathOf(this.serving) };
    const selector = "--selector=quoin.dev/component=seed-job";
    const jobs = () => this.standby.kubectl("get", "jobs", selector, "-o=jsonpath={..uid}");
    await this.isReady();
    const before = await jobs();
    for (const side of sides) await side.patch({ pair });
    // The standby gets a new Job. Until then, its status is that of the old one.
    const isReplaced = async () => !["", before].includes(await jobs());
    await untilLasting("the standby's new Job", isReplaced, patienceSeconds);
    await this.serving.statusReaches("an epoch", (it) => it.turn?.number !== undefined);
  }

  /** Then checks the acknowledged writes of this and of every earlier switchover. */
  async switchOverUnderLoad(): Promise<{ text: string; pauseMs: number }> {
    await using writers = new Writers(this.access, `load-${this.#loads.length}/`);
    this.#loads.push(writers);
    await writers.progress(200, patienceSeconds);
    const printed = await this.switchOver();
    await writers.progress(200, patienceSeconds);
    const text = printed + (await writers.stop());
    await this.assertNothingLost();
    return { text, pauseMs: writers.longestGapMs() };
  }

  async assertNothingLost(): Promise<void> {
    for (const load of this.#loads) await load.assertNothingLost();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#address?.[Symbol.asyncDispose]();
  }
}
