// A cluster with one row of settings, and what must be true of it after any event.

import assert from "node:assert/strict";
import { authority, leaf } from "../../rigs/tls/certificates.ts";
import { Client, isEtcdError } from "../../src/client/index.ts";
import { conditionOf, type EtcdCluster } from "../../src/operator/types/index.ts";
import {
  Backups,
  execute,
  kubectl,
  kubectlQuoin,
  Restores,
  secretField,
  TestCluster,
  type TestS3,
  until,
} from "../rig/index.ts";
import type { Settings } from "./table.ts";

export class Subject {
  readonly settings: Settings;
  readonly namespace: string;
  cluster: TestCluster;
  s3!: TestS3;
  replicas: number;
  /** What the key /app/key must hold. */
  value = "";
  #changes = 0;

  constructor(namespace: string, settings: Settings) {
    this.settings = settings;
    this.namespace = namespace;
    this.cluster = new TestCluster(namespace, "db");
    this.replicas = settings.members;
  }

  get backups(): Backups {
    return new Backups(this.namespace, this.cluster.name);
  }

  get restores(): Restores {
    return new Restores(this.namespace);
  }

  get hasAuth(): boolean {
    return this.settings.auth !== "no authentication";
  }

  plugin(...args: string[]): Promise<string> {
    return execute([kubectlQuoin, "-n", this.namespace, ...args]);
  }

  /** Applies the cluster with its Secrets, and an application's user if it has authentication. */
  async create(more: object = {}): Promise<void> {
    const { tls, auth, state } = this.settings;
    await this.s3.putSecret(this.namespace);
    if (auth === "password") await this.newPassword();
    const mode = { mode: tls === "no TLS" ? "Disabled" : "Operator" };
    const login = auth === "password" ? { secretRef: { name: "root" } } : {};
    await this.cluster.apply({
      replicas: this.replicas,
      storage: { size: "1Gi" },
      tls: tls === "given Secrets" ? await this.#giveSecrets() : { client: mode, peer: mode },
      ...(this.hasAuth ? { auth: { enabled: true, ...login } } : {}),
      ...(state === "supervised" ? { updateStrategy: { type: "Supervised" } } : {}),
      ...more,
    });
    if (!this.hasAuth) return;
    await this.#define("EtcdRole", "app", {
      permissions: [{ access: "ReadWrite", prefix: "/app/" }],
    });
    await this.defineUser("app");
  }

  newPassword(): Promise<void> {
    return this.#apply("v1", "Secret", "root", {
      stringData: { username: "root", password: crypto.randomUUID() },
    });
  }

  defineUser(name: string): Promise<void> {
    const type = this.settings.auth === "password" ? "Password" : "Certificate";
    return this.#define("EtcdUser", name, { authentication: { type }, roles: ["app"] });
  }

  #define(kind: string, name: string, spec: object): Promise<void> {
    return this.#apply("quoin.dev/v1alpha1", kind, name, {
      spec: { clusterRef: { name: this.cluster.name }, ...spec },
    });
  }

  async #apply(apiVersion: string, kind: string, name: string, rest: object): Promise<void> {
    const object = { apiVersion, kind, metadata: { name, namespace: this.namespace }, ...rest };
    await kubectl(
      ["apply", "--server-side", "--force-conflicts", "-f", "-"],
      JSON.stringify(object),
    );
  }

  async #giveSecrets(): Promise<object> {
    const ca = authority("the company");
    const { name } = this.cluster;
    const hosts = [
      `*.${name}-peer.${this.namespace}.svc`,
      `${name}-client.${this.namespace}.svc`,
      "localhost",
    ];
    const give = async (commonName: string) => {
      const { cert, key } = leaf(ca, { commonName, hosts });
      await this.#apply("v1", "Secret", commonName, {
        stringData: { "tls.crt": cert, "tls.key": key, "ca.crt": ca.cert },
      });
      return { name: commonName };
    };
    const identities = {
      clientSecretRef: await give("admin"),
      applicationSecretRef: await give("apps"),
    };
    return {
      client: { mode: "Secret", secretRef: await give("web"), ...identities },
      peer: { mode: "Secret", secretRef: await give("peers") },
    };
  }

  /** Puts the cluster into the state in which the event finds it. */
  async hold(): Promise<void> {
    const { state } = this.settings;
    if (state === "hibernated") await this.plugin("hibernate", "on", this.cluster.name, "--wait");
    if (state !== "supervised") return;
    await this.cluster.patch({ etcdOptions: { snapshotCount: 5000 + ++this.#changes } });
    await this.cluster.statusReaches("a change that waits", (status) => {
      const isWaiting =
        conditionOf({ status } as EtcdCluster, "Progressing")?.reason === "AwaitingApproval";
      return isWaiting && (status.members ?? []).every((m) => m.healthy);
    });
  }

  async wake(): Promise<void> {
    if (this.settings.state === "hibernated")
      await this.cluster.patch({ hibernation: { enabled: false } });
  }

  /** Approves a change that still waits, and checks the members, the data and who can read it. */
  async check(): Promise<void> {
    const { cluster } = this;
    const { status } = await cluster.statusReaches("no work but a held change", (status) =>
      ["Stable", "AwaitingApproval"].includes(
        conditionOf({ status } as EtcdCluster, "Progressing")?.reason ?? "",
      ),
    );
    if (status?.awaitingApproval) await this.plugin("approve", cluster.name);
    await cluster.settled(this.replicas);
    await cluster.reaches("Ready", "True");
    await cluster.reaches("Degraded", "False");
    const read = await until("the application's read", () =>
      this.#asApp((c) => c.kv.get("/app/key")),
    );
    assert.equal(String(read.kvs[0]?.value ?? ""), this.value);
    if (!this.hasAuth) return;
    using stranger = new Client(await cluster.access());
    const refusal = await until("an answer", () =>
      stranger.kv.get("/app/key").then(
        () => "served",
        (error) =>
          (isEtcdError(error, "UserEmpty") || isEtcdError(error, "PermissionDenied")) && "refused",
      ),
    );
    assert.equal(refusal, "refused");
  }

  async write(value: string): Promise<void> {
    await until("the application's write", () => this.#asApp((c) => c.kv.put("/app/key", value)));
    this.value = value;
  }

  async #asApp<T>(request: (client: Client) => Promise<T>): Promise<T> {
    const access = await this.cluster.access();
    const field = (key: string) => secretField(this.namespace, "app-credentials", key);
    const { auth } = this.settings;
    const user = auth === "password" && {
      user: { name: "app", password: await field("password") },
    };
    const pair = auth === "certificates" && {
      cert: Buffer.from(await field("tls.crt")),
      key: Buffer.from(await field("tls.key")),
    };
    using client = new Client({
      ...access,
      ...user,
      ...(pair && { tls: { ...access.tls, ...pair } }),
      requestTimeoutMs: 10_000,
    });
    return await request(client);
  }
}
