/** A user who does only what the status says. Commands run through the real plugin and a restore's real checks. */

import assert from "node:assert/strict";
import { conflictMessage } from "../../../src/operator/restore/plan/pre-flight.ts";
import type { KubeApi, Resource } from "../../../src/operator/runtime/index.ts";
import {
  type EtcdClusterSpec,
  type EtcdRestore,
  isStandby,
  type Remedy,
  remedyText,
  resources,
} from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import type { Side } from "../pair/bucket.ts";
import { restoreInPlace } from "../pair/disasters.ts";
import type { Pair } from "../pair/pair.ts";
import type { PairSite } from "../pair/pair-site.ts";
import { merged } from "./merge-patch.ts";

export interface Offer {
  readonly site: PairSite;
  readonly remedy: Remedy;
}

const newestVersion = "3.0.0";

export class User {
  readonly #pair: Pair;
  readonly #takeBack: () => void;
  #hasTakenBack = false;
  #hasUpgraded = false;
  /** What the status has said would be lost, for the steps taken so far. */
  readonly accepted: string[] = [];
  /** The user has let one side serve in spite of the other. */
  hasOverruled = false;

  /** `takeBack` applies the spec from before the operation. */
  constructor(pair: Pair, takeBack = (): void => assert.fail("no change to take back")) {
    this.#pair = pair;
    this.#takeBack = takeBack;
  }

  /** Leaves out repairs of what works, edits that are made, and the promotion of what is no standby. */
  offers(): Offer[] {
    return [...this.#pair.sites.values()].flatMap((site) => {
      const { problems = [], conditions = [] } = site.cluster.status ?? {};
      const shown = [...problems, ...conditions].map(({ message }) => message).join("\n");
      // "delete this cluster's archiver pod" deletes no cluster.
      assert.doesNotMatch(shown, /\[object|undefined|delete th(is|e) (Etcd)?cluster(?!'s)/i);
      const { remedies = [] } = this.#pair.plans.get(site.side) ?? {};
      for (const remedy of remedies)
        assert.ok(shown.includes(remedyText(remedy)), `no message says: ${remedyText(remedy)}`);
      // Force goes on without the storage.
      for (const text of site.bucket.isDown ? remedies.map(remedyText) : [])
        if (/--force|to force-/.test(text)) assert.match(text, /archived or not/);
      return remedies
        .filter((remedy) => this.#applies(site, remedy))
        .map((remedy) => ({ site, remedy }));
    });
  }

  #applies(site: PairSite, remedy: Remedy): boolean {
    // The status offers this only "if the pair is new".
    if (remedy.kind === "Edit" && "spec.pair.sides" in remedy.set)
      return site.bucket.histories.size === 0;
    if (remedy.kind === "Edit")
      return JSON.stringify(edited(site, remedy.set)) !== JSON.stringify(site.cluster.spec);
    if (remedy.kind === "Command") {
      const { cluster, promote } = this.#siteOf(remedy.args);
      const isAsked =
        promote === (remedy.args.includes("--force") ? "Force" : "IfSourceStopped") ||
        promote === "Force";
      return remedy.args[2] !== "promote" || (isStandby(cluster) && !isAsked);
    }
    if (remedy.repair === "CorrectSpec") return this.#hasUpgraded || !this.#hasTakenBack;
    if (remedy.repair === "Manual") return false;
    if (remedy.repair === "UpgradeImage") return site.cluster.spec.version !== newestVersion;
    if (remedy.repair === "RunPod") return site.podsMax === 0;
    if (remedy.repair !== "FixJob" || site.bucket.isDown) return true;
    // The user removes only an obstacle that the status names.
    const { podObstacle, cluster } = site;
    return podObstacle !== undefined && JSON.stringify(cluster.status).includes(podObstacle);
  }

  #siteOf([, namespace, , name]: readonly string[]): PairSite {
    return this.#pair.site(`${namespace}/${name}` as Side);
  }

  async take({ site, remedy }: Offer): Promise<void> {
    this.#pair.log.push(`${site.side}: THE USER: ${remedyText(remedy)}`);
    this.hasOverruled ||= /force|reopen|promote/.test(remedyText(remedy));
    if (remedy.loses) this.accepted.push(remedy.loses);
    if (remedy.kind === "Edit") this.#apply(site, edited(site, remedy.set));
    else if (remedy.kind === "Command") await this.#run(remedy.args);
    else if (remedy.repair === "UpgradeImage") {
      this.#hasUpgraded = true;
      this.#apply(site, edited(site, { "spec.version": newestVersion }));
    } else if (remedy.repair === "RunPod") site.podsMax = Number.POSITIVE_INFINITY;
    else if (remedy.repair === "FixJob" && site.bucket.isDown) site.bucket.isDown = false;
    else if (remedy.repair === "FixJob") site.podObstacle = undefined;
    else if (remedy.repair === "CorrectSpec" && this.#hasUpgraded) {
      // The upgrade is the last change.
      this.#hasUpgraded = false;
      this.#apply(site, edited(site, { "spec.version": null }));
    } else if (remedy.repair === "CorrectSpec") {
      this.#hasTakenBack = true;
      this.#takeBack();
    } else {
      assert.equal(remedy.repair, "DeleteStatefulSet");
      const name = remedy.text.split(" ").at(-1) ?? "";
      site.act({
        kind: "delete",
        target: "StatefulSet",
        name,
        uid: site.sets.get(name)?.uid ?? "",
      });
    }
  }

  /** Both sides get spec.pair from one manifest. */
  #apply(site: PairSite, spec: EtcdClusterSpec): void {
    const removed = Object.keys(site.cluster.spec).map((field) => [field, null]);
    this.#pair.apply(site.side, { ...Object.fromEntries(removed), ...spec });
    if (spec.pair) this.#pair.sync(spec.pair.primary as Side, spec.pair);
  }

  async #run(args: readonly string[]): Promise<void> {
    const site = this.#siteOf(args);
    const api = {
      get: async (kind: Resource) =>
        kind === resources.etcdClusters ? site.cluster : site.schedule,
      list: async () => ({ items: [site.schedule] }),
      patch: async (
        _kind: Resource,
        _namespace: string,
        _name: string,
        body: { spec: object },
        _signal: unknown,
        dryRun: unknown,
      ) => {
        const spec = merged(site.cluster.spec, body.spec) as EtcdClusterSpec;
        if (!dryRun) this.#apply(site, spec);
        return { ...site.cluster, spec };
      },
      create: async (_kind: Resource, restore: EtcdRestore) => {
        assert.deepEqual(restore.spec.source, {
          scheduleRef: { name: site.schedule.metadata.name },
        });
        assert.equal(conflictMessage({ restore, now: site.now }, site.cluster), undefined);
        const isRefused = await site.bucket.hasSuccessor(site.side);
        // The status cannot know of a successor while the storage fails. The restore's lookup then
        // names that failure, the user mends it, and the restore is refused without a change.
        if (isRefused && site.bucket.isDown) {
          site.bucket.isDown = false;
          return restore;
        }
        assert.ok(!isRefused, "the advised restore is refused");
        restoreInPlace(site);
        assert.ok(site.request, "the advised restore finds no backup");
        return restore;
      },
      close() {},
    } as unknown as KubeApi;
    let printed = "";
    const print = (text: string): string => (printed += text);
    // The model moves only after the command has ended.
    const withoutWait = args.filter((it) => it !== "--wait");
    const code = await runPlugin(withoutWait, {
      clock: {
        nowMs: () => 0,
        wallMs: () => site.nowMs,
        after: () => assert.fail(`it waits: ${printed}`),
        soon: setImmediate,
      },
      signal: new AbortController().signal,
      connect: () => ({ api, namespace: "default" }),
      stdout: print,
      stderr: print,
    });
    assert.equal(code, 0, `the advised command is refused: ${printed}`);
  }
}

function edited({ cluster }: PairSite, set: Readonly<Record<string, unknown>>): EtcdClusterSpec {
  const patches = Object.entries(set).map(([path, value]) =>
    path
      .split(".")
      .slice(1)
      .reduceRight((inner, name) => ({ [name]: inner }), value),
  );
  return patches.reduce(merged, cluster.spec) as EtcdClusterSpec;
}
