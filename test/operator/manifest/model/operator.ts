// Runs the real controllers. It stands in for the informers and the queue of src/operator/operator.ts.

import { stackOf } from "../../../../src/lib/caught.ts";
import { quoinVersion } from "../../../../src/lib/version.ts";
import {
  BackupController,
  BackupScheduleController,
} from "../../../../src/operator/backup/controller.ts";
import { ClusterController } from "../../../../src/operator/cluster/controller.ts";
import { createMetrics } from "../../../../src/operator/metrics.ts";
import { parseOptions } from "../../../../src/operator/options.ts";
import { Platform } from "../../../../src/operator/platform.ts";
import type { ControllerOptions } from "../../../../src/operator/reconcile.ts";
import { RestoreController } from "../../../../src/operator/restore/controller.ts";
import { isConflict, type KindController } from "../../../../src/operator/runtime/index.ts";
import type { KubeObject, Pod } from "../../../../src/operator/types/index.ts";
import type { Logger } from "../../../../src/ports/index.ts";
import { memberOf } from "./members.ts";
import type { Namespace } from "./namespace.ts";

const zero = (): number => 0;
const metrics = createMetrics(zero, () => new Map(), zero);
const settings = parseOptions(["--cluster-domain=cluster.local", "--pod-ids=Fixed"], {});
const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };
const { signal } = new AbortController();

/** Polls that are due sooner wait this long, because they would take most of a seed's time. */
const pollMs = 5000;

export class Operator {
  readonly #namespace: Namespace;
  readonly #controllers: readonly KindController[];
  /** By kind and name, when each object's next reconcile is due. */
  readonly #dueMs = new Map<string, number>();
  /** By UID, the last version that was seen. */
  readonly #seen = new Map<string | undefined, KubeObject>();
  #changes = 0;

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
    const { clock, members, place } = namespace;
    const { scene, owner } = place;
    const api = namespace.api.client();
    const said = new Map<string, string>();
    const record: ControllerOptions["events"]["record"] = (
      { kind, metadata },
      { reason, note },
    ) => {
      const who = `${owner} ${kind} ${metadata.name}`;
      if (said.get(who + reason) !== note) scene.world.note(who, `${reason}: ${note}`);
      said.set(who + reason, note);
    };
    const options: ControllerOptions = {
      api,
      cache: api,
      etcd: members,
      clock,
      random: scene.world.random.fork(`operator/${scene.unique()}`),
      logger,
      events: { record } as ControllerOptions["events"],
      metrics,
      defaultImage: `quoin:${quoinVersion}`,
      defaultTls: "Disabled",
      platform: Object.assign(new Platform(settings, api), { site: async () => place.site }),
      leaseRemainingMs: () => Number.POSITIVE_INFINITY,
      endpointOf: (pod: Pod) =>
        pod.status?.phase === "Running" ? `http://${memberOf(pod)}` : undefined,
    };
    const kinds = [
      ClusterController,
      RestoreController,
      BackupController,
      BackupScheduleController,
    ];
    this.#controllers = kinds.map((Controller) => new Controller(options));
  }

  /** Reconciles each object that is due once. Resolves to whether any was. */
  async pass(): Promise<boolean> {
    const { api, place } = this.#namespace;
    const { scene } = place;
    let hasWorked = false;
    for (const controller of this.#controllers) {
      this.#watch();
      for (const object of api.all(controller.resource)) {
        const key = `${object.kind}/${object.metadata.name}`;
        if ((this.#dueMs.get(key) ?? 0) > scene.world.nowMs) continue;
        hasWorked = true;
        const { requeueMs = Number.POSITIVE_INFINITY } = await controller
          .reconcile(object, logger, signal)
          .catch((error) => {
            if (!isConflict(error)) scene.world.fail("nothing crashes", stackOf(error));
            return { requeueMs: 1 };
          });
        this.#dueMs.set(key, scene.world.nowMs + (requeueMs && Math.max(pollMs, requeueMs)));
      }
    }
    return hasWorked;
  }

  #watch(): void {
    const { changes } = this.#namespace.api;
    for (const { type, object } of changes.slice(this.#changes)) {
      const { uid, name, generation, annotations } = object.metadata;
      const before = type === "DELETED" ? undefined : this.#seen.get(uid);
      this.#seen.set(uid, object);
      const isEdited =
        before?.metadata.generation !== generation ||
        JSON.stringify(before?.metadata.annotations) !== JSON.stringify(annotations);
      for (const controller of this.#controllers) {
        const { kind } = controller.resource;
        const own = isEdited ? [name] : [];
        const names = kind === object.kind ? own : controller.concerns(object, before);
        for (const it of names) this.#dueMs.delete(`${kind}/${it}`);
      }
    }
    this.#changes = changes.length;
  }
}
