/** Says in each resource's status that the operator waits for its CRDs. See DESIGN.md#the-status. */

import { type Clock, pause } from "../../ports/index.ts";
import type { ReconcileContext } from "../reconcile.ts";
import { mayAct, type Resource, timeText } from "../runtime/index.ts";
import {
  type KubeObject,
  type ManagedCondition,
  managedCondition,
  mayHideFields,
  resourceOf,
} from "../types/index.ts";
import { outdatedMessage, ownResources } from "./check.ts";
import type { DefinitionGate } from "./gate.ts";

const roundMs = 2_000;

type OwnObject = KubeObject<unknown, { readonly conditions?: readonly object[] }>;

interface WaitingStatusOptions
  extends Pick<ReconcileContext, "api" | "claims" | "events" | "logger"> {
  readonly gate: DefinitionGate;
  readonly clock: Clock;
  readonly cached: (resource: Resource) => readonly KubeObject[];
  readonly leaseRemainingMs: () => number;
}

export class WaitingStatus {
  readonly #options: WaitingStatusOptions;
  /** Cached objects with hidden fields. They are read again only after they have changed. */
  readonly #hiding = new WeakSet<KubeObject>();

  constructor(options: WaitingStatusOptions) {
    this.#options = options;
  }

  /** Keeps condition Managed in step with the gate, until `signal` is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { cached, clock, logger } = this.#options;
    while (!signal.aborted) {
      for (const object of ownResources.flatMap(cached)) {
        if (signal.aborted || !this.#isDue(object)) continue;
        await this.#update(object, signal).catch((error: unknown) => {
          const { namespace, name } = object.metadata;
          logger.debug("condition Managed was not written", { namespace, name, error });
        });
      }
      await pause(clock, roundMs, signal);
    }
  }

  #isDue(object: KubeObject): boolean {
    const { state } = this.#options.gate;
    if (state.kind === "Unchecked") return false;
    if (state.kind === "Open") return managedCondition(object) !== undefined;
    return (
      !this.#hiding.has(object) &&
      managedCondition(object)?.message !== outdatedMessage(state.outdated)
    );
  }

  async #update(cached: KubeObject, signal: AbortSignal): Promise<void> {
    const { api, claims, clock, events, gate, leaseRemainingMs } = this.#options;
    const { namespace = "", name } = cached.metadata;
    const { state } = gate;
    if (!mayAct(leaseRemainingMs())) return;
    if ((await claims?.otherHolder(namespace, signal)) !== undefined) return;
    const resource = resourceOf(cached.kind);
    const reader = state.kind === "Closed" ? api : gate.api;
    const live = await reader.get<OwnObject>(resource, namespace, name, signal);
    const conditions = (live.status?.conditions ?? []).filter(
      (it) => it !== managedCondition(live),
    );
    if (state.kind === "Closed") {
      const reason = "DefinitionOutdated";
      const message = outdatedMessage(state.outdated);
      events.record(live, { type: "Warning", reason, action: "Wait", note: message });
      if (mayHideFields(live)) {
        this.#hiding.add(cached);
        return;
      }
      const managed: ManagedCondition = {
        type: "Managed",
        status: "False",
        reason,
        message,
        observedGeneration: live.metadata.generation ?? 0,
        lastTransitionTime: managedCondition(live)?.lastTransitionTime ?? timeText(clock.wallMs()),
      };
      conditions.push(managed);
    }
    const status = { ...live.status, conditions: conditions.length > 0 ? conditions : undefined };
    await api.replaceStatus(resource, { ...live, status }, signal);
  }
}
