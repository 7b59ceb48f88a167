// Counts the backups, certificates and CAs that the run has seen, and checks the health on the way.

import assert from "node:assert/strict";
import { Client } from "../../src/client/index.ts";
import { isIssuedBy, splitBundle } from "../../src/pki/index.ts";
import { presented, secretField } from "../rig/index.ts";
import { backups, cluster, schedule, standby } from "./site.ts";

/** The Secret of each port's certificate, and that of its CA. */
export const ports = [
  { port: 2379, leaf: "store-server", authority: "store-ca" },
  { port: 2380, leaf: "store-peer", authority: "store-peer-ca" },
] as const;

export class Tally {
  readonly backups = new Set<string>();
  /** The fingerprints that each port of each member has presented. */
  readonly #presented = new Map<string, Set<string>>();
  /** The states through which each Secret has gone. */
  readonly rotations = new Map<string, string[]>();
  readonly #firstAuthorities = new Map<string, string>();

  /** Of the port with the fewest. */
  get renewals(): number {
    return Math.min(...Array.from(this.#presented.values(), (it) => it.size - 1));
  }

  async lookAtBackups(): Promise<void> {
    const all = await backups.of(schedule);
    for (const { metadata, status } of all) {
      if (status?.verified?.kind === "Restore") this.backups.add(metadata.name);
    }
    const { archive } = (await backups.schedule(schedule)).status ?? {};
    const problems = [
      ...all.map(({ status }) => (status?.phase === "Failed" ? status.message : status?.warning)),
      archive?.proofProblem,
      archive?.upkeepProblem,
      ...(archive?.gaps ?? []).map((it) => `a gap from ${it.from} to ${it.to}`),
      (await standby.get()).status?.standby?.problem,
    ];
    assert.deepEqual(problems.filter(Boolean), []);
  }

  async lookAtCertificates(): Promise<void> {
    for (const { leaf } of ports) await this.#lookAtSecret(leaf);
    for (const pod of await cluster.pods()) {
      const { name } = pod.metadata;
      for (const { port } of ports) {
        const seen = this.#presented.get(`${name}:${port}`) ?? new Set();
        seen.add(await presented(pod.status?.podIP ?? "", port, cluster.hostOf(name)));
        this.#presented.set(`${name}:${port}`, seen);
      }
      // A client that starts now has newer files than the members, and must still be served.
      const access = await cluster.accessToPod(pod);
      using client = new Client({ ...access, dialTimeoutMs: 60_000 });
      await client.kv.get("any", { serializable: true });
    }
  }

  async #lookAtSecret(leaf: string): Promise<void> {
    const trusted = await secretField(cluster.namespace, leaf, "ca.crt");
    const first = this.#firstAuthorities.get(leaf) ?? trusted;
    this.#firstAuthorities.set(leaf, first);
    const isOld = isIssuedBy(await secretField(cluster.namespace, leaf, "tls.crt"), first);
    const state = `${isOld ? "old" : "new"} signs, ${splitBundle(trusted).length} trusted`;
    const states = this.rotations.get(leaf) ?? [];
    if (states.at(-1) !== state) this.rotations.set(leaf, [...states, state]);
  }
}
