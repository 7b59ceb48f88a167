// The real operator, watching real members and a real archiver through a simulated Kubernetes.
//
// The operator forms its cluster among simulated members. Each of those then stands for one real
// member: its status and its quorum are that member's, under the simulated IDs.

import assert from "node:assert/strict";
import { mock } from "node:test";
import type { Member } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { createClock } from "../../../src/io/index.ts";
import { ClientAdmin, type EtcdAdmin } from "../../../src/operator/etcd/index.ts";
import { type Deployment, resources } from "../../../src/operator/types/index.ts";
import { Site } from "../../operator/waits/site.ts";

export class WatchingOperator {
  readonly #site = new Site();
  readonly #admin = new ClientAdmin(createClock());

  /** Creates the cluster default/orders and its schedule. `archiverLog` returns the lines so far. */
  async start(
    port: number,
    members: readonly Member[],
    archiverLog: () => string[],
  ): Promise<void> {
    const site = this.#site;
    // The archiver's reports have real times.
    mock.method(site.clock, "wallMs", Date.now);
    const client = Object.assign(site.api.client(), {
      async *logs() {
        yield* archiverLog();
      },
    });
    mock.method(site.api, "client", () => client);
    await site.start(`--metrics-bind-address=127.0.0.1:${port}`);
    site.create("orders");
    await site.runUntil("the cluster", () => site.reason("orders", "Ready") === "Serving");
    await this.#askRealMembers(members);
    await this.#addSchedule();
  }

  /** Lets a second pass for the operator's timers. */
  async tick(): Promise<void> {
    await this.#site.run(1);
  }

  async stop(): Promise<void> {
    // The stories give the operator reasons to warn.
    this.#site.warnings.length = 0;
    await this.#site[Symbol.asyncDispose]();
    this.#admin.close();
  }

  async #askRealMembers(members: readonly Member[]): Promise<void> {
    const { etcd } = this.#site;
    const simulated = [...etcd.clusters.values()].flatMap((cluster) => cluster.members);
    const endpoints = new Map<string, string>();
    const ids = new Map<string | undefined, string>();
    for (const [index, { endpoint }] of members.entries()) {
      const { name, id } = simulated[index] ?? assert.fail("too few simulated members");
      this.#admin.secure(endpoint, undefined);
      const { memberId } = await until("a status", () =>
        this.#admin.status(endpoint, AbortSignal.timeout(10_000)),
      );
      endpoints.set(`http://${name}`, endpoint);
      ids.set(memberId, id);
    }
    const real = (endpoint: string): string => endpoints.get(endpoint) ?? assert.fail(endpoint);
    const simulatedStatus = etcd.status.bind(etcd);
    const simulatedList = etcd.memberList.bind(etcd);
    const calls: Pick<EtcdAdmin, "status" | "memberList"> = {
      status: async (endpoint, signal) => {
        const { leader, log, sick } = await this.#admin.status(real(endpoint), signal);
        const { leader: _simulated, ...status } = await simulatedStatus(endpoint);
        const leaderId = ids.get(leader);
        // The operator takes a sickness for ended only if the answer has `log`.
        const health = { ...(log && { log }), ...(sick && { sick }) };
        return { ...status, ...(leaderId && { leader: leaderId }), ...health };
      },
      memberList: async (endpoint, signal) => {
        await this.#admin.memberList(real(endpoint), signal);
        return simulatedList(endpoint);
      },
    };
    Object.assign(etcd, calls);
  }

  async #addSchedule(): Promise<void> {
    const site = this.#site;
    const spec = {
      clusterRef: { name: "orders" },
      schedule: "0 3 29 2 *",
      destination: { pvc: { claimName: "backups" } },
      continuous: { intervalSeconds: 1 },
      rpoSeconds: 30,
    };
    site.api.put(resources.etcdBackupSchedules, { metadata: { name: "nightly" }, spec });
    const archiver = () => site.api.all<Deployment>(resources.deployments)[0]?.spec?.template;
    await site.runUntil("the archiver's Deployment", () => archiver() !== undefined);
    const { metadata: { labels = {}, annotations = {} } = {}, spec: podSpec } = archiver() ?? {};
    site.api.put(resources.pods, {
      metadata: { name: "archiver", labels, annotations },
      spec: podSpec,
      status: { phase: "Running", containerStatuses: [{ name: "quoin", state: { running: {} } }] },
    });
  }
}
