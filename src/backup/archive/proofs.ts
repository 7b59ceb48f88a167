/**
 * The results of replays from one base to a later one.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import type { ProvenRange } from "../archive-types.ts";
import type { Lock, Manifest } from "../types.ts";
import { unlessCold } from "./cold.ts";
import { encodeJson, readFields, timeOfBase } from "./history-record.ts";
import { type ArchivePlace, type ProofName, proofKey } from "./names.ts";

export interface NewProof {
  readonly history: string;
  /** The base that was loaded, and the one that the replay was compared with. */
  readonly from: Manifest;
  readonly to: Manifest;
  /** The time to load the base and replay the log. */
  readonly restoreSeconds: number;
  /** Absent if revision and HashKV were equal. */
  readonly problem?: string | undefined;
}

export interface StoredProof extends ProofName {
  readonly key: string;
  /** Read only for a history's newest proof. */
  readonly problem?: string;
}

const problemLengthMax = 1000;

export async function writeProof(
  { destination, prefix }: ArchivePlace,
  { history, from, to, restoreSeconds, problem }: NewProof,
  nowMs: number,
  lock?: Lock,
): Promise<void> {
  const key = proofKey(prefix, history, {
    timeMs: nowMs,
    fromIndex: from.archive?.index ?? 0,
    toIndex: to.archive?.index ?? 0,
    fromMs: timeOfBase(from),
    toMs: timeOfBase(to),
    restoreMs: Math.round(restoreSeconds * 1000),
    hasPassed: problem === undefined,
  });
  const { revision, hashKV } = to;
  const record = {
    history,
    from: from.key,
    to: to.key,
    revision,
    hashKV,
    problem: problem?.slice(0, problemLengthMax),
  };
  await destination.writeSmall(
    key,
    encodeJson({ format: "quoin-archive-proof/v1", ...record }),
    lock,
  );
}

export async function readProblem(
  { destination }: ArchivePlace,
  { key }: StoredProof,
): Promise<string> {
  const fields = await unlessCold(readFields(destination, key));
  const problem = fields !== "Cold" && fields?.["problem"];
  return typeof problem === "string"
    ? problem.slice(0, problemLengthMax)
    : `The proof ${key} has failed.`;
}

/**
 * Joins the newest passed proof with the passed ones that lead up to it. A proof no longer counts once a
 * later one has failed on any of its entries. `proofs` are oldest first.
 */
export function joinProofs(
  proofs: readonly StoredProof[],
):
  | (Pick<ProofName, "fromMs" | "toMs" | "toIndex"> & Pick<ProvenRange, "restoreSeconds">)
  | undefined {
  const failures = proofs.filter((it) => !it.hasPassed);
  const isRefuted = (proof: StoredProof): boolean =>
    failures.some(
      (failure) =>
        failure.timeMs >= proof.timeMs &&
        failure.fromIndex < proof.toIndex &&
        failure.toIndex > proof.fromIndex,
    );
  const [newest, ...older] = proofs
    .filter((it) => it.hasPassed && !isRefuted(it))
    .sort((a, b) => b.toMs - a.toMs);
  if (newest === undefined) return undefined;
  let { fromIndex, fromMs } = newest;
  for (const proof of older) {
    if (proof.toIndex < fromIndex) break;
    fromIndex = Math.min(fromIndex, proof.fromIndex);
    fromMs = Math.min(fromMs, proof.fromMs);
  }
  return {
    fromMs,
    toMs: newest.toMs,
    toIndex: newest.toIndex,
    restoreSeconds: newest.restoreMs / 1000,
  };
}
