// One side of a small pair, which a test can lose and apply again.

import assert from "node:assert/strict";
import type { ClusterProblem, EtcdClusterStatus } from "../../src/operator/types/index.ts";
import { applySecretsAndUsers, TestCluster, type TestS3 } from "../rig/index.ts";
import { backupsOf, bucket } from "./two-sites.ts";

export const name = "orders";
export const schedule = "all";
export const user = { name: "app", password: "password of app" };

interface Manifest {
  readonly replicas?: number;
  readonly prefix?: string;
  readonly suspend?: boolean;
}

/** It has TLS and passwords. */
export class PairSide extends TestCluster {
  readonly #s3: TestS3;
  readonly #sides: readonly string[];

  /** The first of `namespaces` is the manifest's primary. */
  constructor(s3: TestS3, namespace: string, namespaces: readonly string[]) {
    super(namespace, name);
    this.#s3 = s3;
    this.#sides = namespaces.map((it) => `${it}/${name}`);
  }

  get path(): string {
    return `${this.namespace}/${name}`;
  }

  async applyManifest(manifest: Manifest = {}): Promise<void> {
    await this.#s3.putSecret(this.namespace);
    const authentication = { type: "Password", passwordSecretRef: { name: "app-password" } };
    await applySecretsAndUsers(
      this,
      { "app-password": { password: user.password } },
      { [user.name]: { authentication, roles: ["app"] } },
    );
    await this.applySchedule(manifest);
    await this.apply({
      pair: { sides: this.#sides, primary: this.#sides[0] },
      replicas: manifest.replicas ?? 1,
      storage: { size: "1Gi" },
      auth: { enabled: true },
    });
  }

  applySchedule({ prefix = "production", suspend = false }: Manifest = {}): Promise<void> {
    return backupsOf(this).makeSchedule(schedule, {
      schedule: "0 3 29 2 *",
      suspend,
      continuous: { intervalSeconds: 2 },
      destination: this.#s3.destination(bucket, prefix),
    });
  }

  async status(): Promise<EtcdClusterStatus> {
    return (await this.get()).status ?? assert.fail(`${this.path} has no status`);
  }

  async archives(revision: number): Promise<void> {
    await backupsOf(this).archiveShows(
      schedule,
      `revision ${revision}`,
      (it) => it.completeTime !== undefined && (it.lastRevision ?? 0) >= revision,
    );
  }

  async follows(revision: number): Promise<void> {
    await this.statusReaches(
      `a standby with revision ${revision}`,
      ({ standby }) => standby?.state === "Following" && (standby.revision ?? 0) >= revision,
    );
  }

  async reports(reason: ClusterProblem["reason"]): Promise<ClusterProblem> {
    const find = (it?: EtcdClusterStatus) => it?.problems?.find((p) => p.reason === reason);
    const { status } = await this.statusReaches(reason, (it) => find(it) !== undefined);
    return find(status) ?? assert.fail(reason);
  }
}
