/**
 * Plans mode Snapshot, in which a seed Job pulls the data. The cluster then forms as any other.
 *
 * status.import.movedRevision is a revision that the old cluster reached after the snapshot.
 *
 * Terms: src/operator/DESIGN.md#terms
 */

import { filledSeed } from "../../../types/index.ts";
import { revisionBump, type SeedSource } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { latchImport, requestedImport } from "./phases.ts";

export function pullSource(facts: Facts): SeedSource | undefined {
  const asked = requestedImport(facts);
  if (asked === undefined || facts.status.import?.phase !== "Copying") return undefined;
  return {
    kind: "pull",
    endpoints: asked.endpoints,
    secret: asked.tlsSecretRef?.name,
    hasCertificate: facts.observed.import?.old?.hasCertificate === true,
    bump: revisionBump(asked),
  };
}

/** Keeps the revision from the Job's report, before clean-up deletes the Job. */
export function latchSnapshot(facts: Facts): Plan | undefined {
  const { phase, snapshotRevision: known } = facts.status.import ?? {};
  const restored = filledSeed(
    facts.members.find((it) => it.name === facts.status.seed)?.job,
  )?.restored;
  if (phase !== "Copying" || known !== undefined || restored === undefined) return undefined;
  const snapshotRevision = restored.revision - revisionBump(requestedImport(facts) ?? {});
  return latchImport(facts, { snapshotRevision }, `the snapshot has revision ${snapshotRevision}`);
}

/** Completes the import once all members run, and reports a write that the snapshot lacks. */
export function finishSnapshot(facts: Facts): Plan | undefined {
  const { phase, snapshotRevision, movedRevision: known } = facts.status.import ?? {};
  // An endpoint may be a Service that leads to this cluster by now.
  const movedRevision = [...(facts.observed.import?.old?.answers.values() ?? [])]
    .filter(({ clusterId }) => clusterId !== facts.status.clusterID)
    .reduce((newest, { revision = 0 }) => Math.max(newest, revision), 0);
  if (known === undefined && movedRevision > (snapshotRevision ?? movedRevision)) {
    const message = movedText(snapshotRevision, movedRevision);
    const warning = { reason: "SourceMoved", message } as const;
    return { ...latchImport(facts, { movedRevision }, message), warning };
  }
  if (phase !== "Copying" || facts.status.bootstrapped !== true) return undefined;
  const message = "the snapshot is imported: later writes to the old cluster are not carried over";
  return latchImport(facts, { phase: "Completed" }, message);
}

/** For condition Degraded, until the user removes spec.bootstrap.import. */
export function movedHint(facts: Facts): string | undefined {
  const { snapshotRevision, movedRevision } = facts.status.import ?? {};
  return requestedImport(facts) && movedRevision
    ? movedText(snapshotRevision, movedRevision)
    : undefined;
}

const movedText = (from: number | undefined, to: number): string =>
  `the old cluster went on from revision ${from} to ${to} or later, and this cluster lacks those writes. If you need them, stop the writers and import into a new EtcdCluster`;
