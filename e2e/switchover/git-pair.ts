// The manual's pair, manifests/examples/pair.yaml, as a team keeps it in Git.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateX25519Identity } from "age-encryption";
import { parseAllDocuments, stringify } from "yaml";
import { root } from "../../rigs/checkout.ts";
import { buildTools } from "../../rigs/commands.ts";
import type { EtcdCluster, KubeObject } from "../../src/operator/types/index.ts";
import type { Access } from "../rig/access.ts";
import { execute } from "../rig/commands.ts";
import { Flux } from "./flux.ts";

/** A side is known by its namespace. */
export const shop = "e2e-git-shop";
export const dr = "e2e-git-dr";
export const sides = [shop, dr];
export const example = { name: "orders", schedule: "nightly", bucket: "etcd-backups", replicas: 3 };

const examples = join(root, "manifests", "examples");
const serverName = "etcd.example.com";

interface Storage {
  readonly endpoint: string;
  readonly env: Readonly<Record<string, string>>;
}

const objectsOf = (text: string): KubeObject[] =>
  parseAllDocuments(text).map((document) => document.toJS() as KubeObject);

export class GitPair {
  readonly #folder = mkdtempSync(join(tmpdir(), "quoin-e2e-git-"));
  readonly #endpoint: string;
  readonly #fluxes: ReadonlyMap<string, Flux>;
  readonly #secrets: KubeObject[] = [];

  private constructor(endpoint: string, program: string) {
    this.#endpoint = endpoint;
    this.#fluxes = new Map(sides.map((it) => [it, new Flux(program, join(this.#folder, it))]));
  }

  /** Makes the Secrets with the manual's script. It applies nothing yet. */
  static async create({ endpoint, env }: Storage): Promise<GitPair> {
    const [tools] = await buildTools(["flux-apply"]);
    const git = new GitPair(endpoint, `${tools}/flux-apply`);
    writeFileSync(join(git.#folder, "identity"), await generateX25519Identity());
    const script = [join(examples, "pair-secrets.sh"), ...sides, serverName];
    const printed = await execute(["env", "-C", git.#folder, "bash", ...script]);
    const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = env;
    const stringData = { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY };
    const keys = { apiVersion: "v1", kind: "Secret", metadata: { name: "s3-keys" }, stringData };
    git.#secrets.push(...objectsOf(printed), keys);
    return git;
  }

  /** The application's certificate and password, for both sides and for all time. */
  get credentials(): Pick<Access, "tls" | "user"> {
    const read = (file: string): Buffer => readFileSync(join(this.#folder, file));
    return {
      tls: { ca: read("ca.crt"), cert: read("app.crt"), key: read("app.key"), serverName },
      user: { name: "app", password: read("password").toString() },
    };
  }

  /** The text for both sides. Only `primary` differs between two calls. */
  manifest(primary: string): string {
    const changes = {
      "sides: [shop/orders, dr/orders]": `sides: [${shop}/orders, ${dr}/orders]`,
      "primary: shop/": `primary: ${primary}/`,
      "replicas: 3": `replicas: ${example.replicas}`,
      "intervalSeconds: 10": "intervalSeconds: 5",
      "s3: {": `s3: {endpoint: "${this.#endpoint}", `,
    };
    let text = readFileSync(join(examples, "pair.yaml"), "utf8");
    for (const [from, to] of Object.entries(changes)) {
      assert.equal(text.split(from).length, 2, `pair.yaml must have "${from}" once`);
      text = text.replace(from, to);
    }
    return text;
  }

  flux(side: string): Flux {
    return this.#fluxes.get(side) ?? assert.fail(`${side} is no side`);
  }

  /** From now on, this side's Flux applies the commit that names `primary`. */
  sync(side: string, primary: string): Promise<void> {
    const documents = [...this.#secrets, ...objectsOf(this.manifest(primary))].map((it) =>
      stringify({ ...it, metadata: { ...it.metadata, namespace: side } }),
    );
    return this.flux(side).sync(documents.join("---\n"));
  }

  /** The release has only the EtcdCluster, because the chart would give the schedule another name. */
  async helm(verb: "install" | "upgrade", side: string, primary: string): Promise<void> {
    const objects = objectsOf(this.manifest(primary));
    const { spec } = objects.find((it) => it.kind === "EtcdCluster") as EtcdCluster;
    // Flux has created the cluster, and still owns its fields.
    const fromFlux = verb === "install" ? "--take-ownership" : "--force-conflicts";
    const release = [example.name, "charts/etcd-cluster", "-n", side];
    await execute(["helm", verb, ...release, fromFlux, "--wait", "-f", "-"], stringify({ spec }));
  }

  async stop(): Promise<void> {
    await Promise.all(sides.map((side) => this.flux(side).suspend()));
    rmSync(this.#folder, { recursive: true });
  }
}
