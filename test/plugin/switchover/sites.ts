/** Two clusters in memory, with a toy operator that takes one step whenever the plugin pauses. */

import { generateX25519Identity } from "age-encryption";
import { authority, leaf } from "../../../rigs/tls/certificates.ts";
import { quoinVersion } from "../../../src/lib/version.ts";
import { type KubeApi, KubeError, type Resource } from "../../../src/operator/runtime/index.ts";
import {
  consentsTo,
  type EtcdCluster,
  isHandedOver,
  isPrimary,
  type KubeObject,
  otherSideOf,
} from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import type { Clock } from "../../../src/ports/index.ts";
import { object, secret } from "../import/namespace.ts";

const identity = await generateX25519Identity();
const sharedCa = authority("shared");
const clusterRef = { name: "orders" };
const startMs = Date.parse("2026-12-26T13:00:00Z");

export function certificate(ca = sharedCa, hosts = ["etcd.example"]): Record<string, string> {
  return { "ca.crt": ca.cert, "tls.crt": leaf(ca, { hosts }).cert };
}

const usualCertificate = certificate();

/** A JSON merge patch (RFC 7386). */
function merge(target: unknown, patch: unknown): unknown {
  if (!(patch instanceof Object) || Array.isArray(patch)) return patch;
  const all: Record<string, unknown> = { ...Object(target) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete all[key];
    else all[key] = merge(all[key], value);
  }
  return all;
}

/** One namespace with the cluster `orders`. */
export class TestSite {
  readonly namespace: string;
  readonly #objects = new Map<string, KubeObject>();
  /** Its definitions lack the fields of a switchover. */
  isOld = false;

  constructor(namespace: string, uid: string) {
    this.namespace = namespace;
    const tls = { client: { extraHosts: ["etcd.example"] } };
    const spec = { replicas: 1, storage: { size: "1Gi" }, tls, auth: { enabled: true } };
    const authentication = { type: "Password", passwordSecretRef: { name: "app-password" } };
    this.put(
      object("EtcdCluster", "orders", { spec, status: { tls: { client: "Operator" } } }),
      object("EtcdBackupSchedule", "all", {
        spec: { clusterRef, destination: this.storage, encryption: this.key, continuous: {} },
      }),
      object("EtcdUser", "app", { spec: { clusterRef, authentication, roles: ["app"] } }),
      object("EtcdRole", "app", { spec: { clusterRef, permissions: [{ prefix: "/" }] } }),
      secret("app-password", { password: "hunter2" }),
      secret(`s3-${namespace}`, {}),
      secret(`key-${namespace}`, { identity }),
      ...["orders-server", "orders-client", "app-credentials"].map((it) =>
        secret(it, usualCertificate),
      ),
    );
    this.edit("EtcdCluster", "orders", { metadata: { uid, generation: 1 } });
  }

  get storage(): object {
    return { s3: { bucket: "b", credentialsSecretRef: { name: `s3-${this.namespace}` } } };
  }

  get key(): object {
    return { identitySecretRef: { name: `key-${this.namespace}` } };
  }

  get cluster(): EtcdCluster {
    return this.find("EtcdCluster", "orders") as EtcdCluster;
  }

  find(kind: string, name: string): KubeObject | undefined {
    return this.#objects.get(`${kind}/${name}`);
  }

  all(kind: string): KubeObject[] {
    return [...this.#objects.values()].filter((it) => it.kind === kind);
  }

  put(...objects: KubeObject[]): void {
    for (const it of objects) {
      const metadata = { ...it.metadata, namespace: this.namespace };
      this.#objects.set(`${it.kind}/${metadata.name}`, { ...it, metadata });
    }
  }

  remove(kind: string, name: string): void {
    this.#objects.delete(`${kind}/${name}`);
  }

  edit(kind: string, name: string, patch: object): void {
    this.put(merge(this.find(kind, name), patch) as KubeObject);
  }

  setSpec(spec: object): void {
    const generation = (this.cluster.metadata.generation ?? 0) + 1;
    this.edit("EtcdCluster", "orders", { metadata: { generation }, spec });
  }

  setStatus(status: object): void {
    this.edit("EtcdCluster", "orders", { status });
  }

  setArchive(archive: object): void {
    this.edit("EtcdBackupSchedule", "all", { status: { archive } });
  }
}

/** What the spec asks for, with spec.pair in the terms of a handover. */
function askedOf(cluster: EtcdCluster) {
  const { spec, status } = cluster;
  if (!spec.pair) return { ...spec.bootstrap?.restore?.standby, handover: spec.handover };
  const reopen = isPrimary(cluster);
  const stays = spec.pair.keepClosed || consentsTo("reopen", cluster);
  const isDemoted = (isHandedOver(cluster) && !stays) || consentsTo("follow", cluster);
  return {
    takeOver: reopen ? "own" : undefined,
    replaces: isDemoted ? status?.clusterID : undefined,
    handover:
      reopen && !status?.handover
        ? undefined
        : { id: "own", standby: otherSideOf(cluster), reopen },
  };
}

interface Run {
  readonly code: number;
  readonly text: string;
}

/** `shop` serves, and `dr` is its standby. With `drNamespace` shop, dr is in the context `west`. */
export class Sites {
  readonly shop = new TestSite("shop", "a");
  readonly dr: TestSite;
  /** Each patch that was no dry run, as the site's uid and the spec. */
  readonly writes: [uid: string | undefined, spec: object][] = [];
  /** Runs in each pause, before the operator. It returns true to hold the operator. */
  onPause: () => boolean | undefined = () => false;
  /** The next patch is stored, but its answer is lost. */
  losesAnswer = false;
  #ms = 0;

  constructor(drNamespace = "dr") {
    this.dr = new TestSite(drNamespace, "b");
    this.serve(this.shop);
    const source = { location: { ...this.dr.storage, cluster: "shop/orders" } };
    this.dr.setSpec({ bootstrap: { restore: { source, encryption: this.dr.key, standby: {} } } });
    this.#standBy(this.dr);
    this.settle();
  }

  get #now(): string {
    return new Date(startMs + this.#ms).toISOString();
  }

  /** Lets the operator work until nothing is left. */
  settle(): void {
    for (let i = 0; i < 20; i++) this.#tick();
  }

  serve(site: TestSite): void {
    const members = [{ name: "m", version: quoinVersion }];
    site.setStatus({
      clusterID: `${this.#ms + 1}`,
      clusterToken: `t${this.#ms}`,
      standby: null,
      members,
    });
    this.show(site, "Stable");
  }

  show(site: TestSite, reason: string, ...more: object[]): void {
    const status = reason === "Stable" ? "True" : "False";
    const available = { type: "Available", status, reason, lastTransitionTime: this.#now };
    const progressing = { type: "Progressing", status: "False", reason, message: "so it is" };
    site.setStatus({ conditions: [available, progressing, ...more] });
  }

  #standBy(site: TestSite): void {
    const cluster = otherSideOf(site.cluster);
    const restore = cluster
      ? { source: { location: { ...site.storage, cluster } }, encryption: site.key }
      : site.cluster.spec.bootstrap?.restore;
    site.setStatus({ clusterID: null, members: null, handover: null, transition: null });
    site.setStatus({ standby: { state: "Loading" }, transition: { phase: "Restoring", restore } });
    this.show(site, "Standby");
  }

  #tick(): void {
    this.#ms += 500;
    if (!this.#step(this.shop, this.dr)) this.#step(this.dr, this.shop);
  }

  /** Returns whether it has changed something. */
  #step(site: TestSite, other: TestSite): boolean {
    const before = JSON.stringify([site.cluster, site.find("EtcdBackupSchedule", "all")]);
    const { metadata, status = {} } = site.cluster;
    const { replaces, handover } = askedOf(site.cluster);
    if (status.observedGeneration !== metadata.generation) {
      site.setStatus({ observedGeneration: metadata.generation });
    } else if (status.standby !== undefined) this.#follow(site, other);
    else if (replaces === status.clusterID) this.#standBy(site);
    else if (status.transition?.phase === "Growing") {
      site.setStatus({ transition: { phase: "Completed" } });
      this.show(site, "Stable");
    } else if (handover !== undefined) this.#handOver(site, other);
    else if (site.find("EtcdBackupSchedule", "all") !== undefined) {
      const completeTime = status.conditions?.[0]?.lastTransitionTime;
      site.setArchive({ history: `h${status.clusterID}`, completeTime });
    }
    return before !== JSON.stringify([site.cluster, site.find("EtcdBackupSchedule", "all")]);
  }

  #follow(site: TestSite, source: TestSite): void {
    const { takeOver } = askedOf(site.cluster);
    const { handover, clusterID } = source.cluster.status ?? {};
    if (handover?.phase === "Closed" && handover.id === takeOver) {
      site.setStatus({ transition: { phase: "Growing" }, usedHandovers: [`takeOver/${takeOver}`] });
      this.serve(site);
      this.show(site, "Bootstrapping");
      return;
    }
    const state = takeOver === undefined ? "Following" : "AwaitingHandover";
    site.setStatus({ standby: { state, history: `h${clusterID}`, source: "Live", lagSeconds: 2 } });
  }

  #handOver(site: TestSite, standby: TestSite): void {
    const { id, standby: name, reopen } = askedOf(site.cluster).handover ?? {};
    const present = site.cluster.status?.handover;
    const isTaken = standby.cluster.status?.standby === undefined;
    const enter = (phase: string, more = {}): void =>
      site.setStatus({ handover: { id, standby: name, phase, since: this.#now, ...more } });
    if (present === undefined || present.id !== id) enter("Preparing");
    else if (reopen && present.phase !== "Reopened") {
      enter("Reopened", { bumped: present.phase !== "Preparing" });
      this.show(site, "Stable");
    } else if (present.phase === "Preparing") {
      enter("Closed", { revision: 41 });
      this.show(site, "Closed");
    } else if (present.phase === "Closed" && isTaken) enter("HandedOver");
  }

  #api(context: string | undefined): KubeApi {
    const siteOf = (namespace: string | undefined): TestSite =>
      context === "west" || namespace === "dr" ? this.dr : this.shop;
    const patch = async (site: TestSite, body: { spec: object }, mode?: string) => {
      if (site.isOld)
        throw new KubeError(
          400,
          "BadRequest",
          'strict decoding error: unknown field "spec.handover"',
        );
      if (mode === "dryRun") return merge(site.cluster, body);
      this.writes.push([site.cluster.metadata.uid, body.spec]);
      site.edit("EtcdCluster", "orders", body);
      site.setSpec({});
      if (!this.losesAnswer) return site.cluster;
      this.losesAnswer = false;
      throw new KubeError(0, "", "connection reset");
    };
    return {
      get: async ({ kind }: Resource, namespace: string, name: string) =>
        siteOf(namespace).find(kind, name) ??
        Promise.reject(new KubeError(404, "NotFound", "not found")),
      list: async ({ kind }: Resource, { namespace }: { namespace?: string }) => ({
        items: siteOf(namespace).all(kind),
      }),
      patch: (...[, namespace, , body, , mode]: Parameters<KubeApi["patch"]>) =>
        patch(siteOf(namespace), body as { spec: object }, mode),
      close() {},
    } as unknown as KubeApi;
  }

  /** Lets time pass in which the operators do nothing. */
  idle(ms: number): void {
    this.#ms += ms;
  }

  /** The user interrupts the command in its pause of number `lastPause`. */
  async quoin(line: string, lastPause = 100): Promise<Run> {
    const stop = new AbortController();
    let pauses = 0;
    const after = (_ms: number, wake: () => void): (() => void) => {
      const timer = setImmediate(() => {
        if (!this.onPause()) this.#tick();
        if (++pauses < lastPause) wake();
        else stop.abort();
      });
      return () => clearImmediate(timer);
    };
    const nowMs = () => this.#ms;
    const wallMs = () => startMs + this.#ms;
    const clock: Clock = { nowMs, wallMs, after, soon: setImmediate };
    let text = "";
    const code = await runPlugin(line.split(" "), {
      clock,
      signal: stop.signal,
      connect: ({ context }) => ({ api: this.#api(context), namespace: "shop" }),
      stdout: (more) => (text += more),
      stderr: (more) => (text += more),
    });
    return { code, text };
  }
}
