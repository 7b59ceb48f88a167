/** The metric of outdated CRDs. */

import { Gauge, type Registry } from "prom-client";
import type { KubeObject } from "../types/index.ts";
import { definitionName, ownResources } from "./check.ts";
import type { GateState } from "./gate.ts";

/** Both are read when scraped. */
export interface DefinitionFacts {
  readonly state: () => GateState;
  readonly clusters: () => readonly KubeObject[];
}

export function registerDefinitionMetric(registry: Registry, facts: DefinitionFacts): void {
  new Gauge({
    name: "quoin_cluster_definition_outdated",
    help: "1 while the operator acts on nothing because this definition is older or missing. Each cluster then has a series too.",
    labelNames: ["namespace", "name", "definition"],
    registers: [registry],
    collect() {
      this.reset();
      const state = facts.state();
      if (state.kind === "Unchecked") return;
      for (const resource of ownResources) this.set({ definition: definitionName(resource) }, 0);
      if (state.kind === "Open") return;
      for (const { resource } of state.outdated) {
        const definition = definitionName(resource);
        this.set({ definition }, 1);
        for (const { metadata } of facts.clusters())
          this.set({ namespace: metadata.namespace ?? "", name: metadata.name, definition }, 1);
      }
    },
  });
}
