/**
 * Proves that an earlier base and the log lead to a new base (src/backup/archive/DESIGN.md#proof).
 */

import { join } from "node:path";
import { messageOf } from "../../lib/caught.ts";
import {
  type ArchiveBase,
  type ArchivedHistory,
  type ArchiveStore,
  checkBase,
  DamagedSegment,
  type NewProof,
  readArchive,
  writeProof,
  writeRejection,
} from "../archive/index.ts";
import { isDamage, isOf } from "../errors.ts";
import type { Job } from "../job.ts";
import { storeOf } from "../look-up/target.ts";
import { awaitSegment } from "../look-up/waiting.ts";
import type { SaveOptions } from "../options.ts";
import type { Machine } from "../restore/machine.ts";
import { compareWith, openArchive, type ReplayPlace } from "../restore/replay/open.ts";
import { lockFrom } from "../retention/housekeeping.ts";
import type { Manifest } from "../types.ts";
import { inScratch } from "./trial-restore.ts";

const waitMsMax = 120_000;
/** A proof goes back over bases that were not proven, but not over more entries than this. */
const entriesMax = 20_000_000;

/**
 * Never rejects, because the backup is verified whatever happens here. Resolves to a sentence for
 * the report.
 */
export async function proveLog(
  options: SaveOptions,
  base: Manifest,
  job: Job,
  machine: Machine,
): Promise<string> {
  try {
    return await job.steps.run("prove-log", () => prove(options, base, job, machine));
  } catch (error) {
    return `The archived log was not checked: ${messageOf(error)}`;
  }
}

async function prove(
  options: SaveOptions,
  base: Manifest,
  job: Job,
  machine: Machine,
): Promise<string> {
  if (base.encryption !== undefined && job.keys.decryptionOf(base) !== "PrivateKey")
    return "The archived log was not checked, because that needs a private key.";
  const store = storeOf(options, job);
  const history = await historyThrough(base, store, job);
  const span = history && spanOf(history, base);
  if (history === undefined || span === undefined)
    return "The archived log was not checked, because none leads here from an earlier base.";
  // A base of another log would make an intact log seem wrong.
  await checkBase(store, history, span.to);
  const proof = await inScratch(options.scratchDir, machine, (dir) =>
    replaySpan(store, history, span, { job, machine, dir: join(dir, "replay") }),
  );
  await writeProof(store, proof, job.nowMs(), lockFrom(options, job.nowMs()));
  if (proof.problem !== undefined) return `The proof of the archived log failed. ${proof.problem}`;
  return `The archived log is proven from revision ${proof.from.revision} to ${proof.to.revision}.`;
}

/** The base's history if it has another base, after a bounded wait for the log to reach this one. */
async function historyThrough(
  base: Manifest,
  store: ArchiveStore,
  job: Job,
): Promise<ArchivedHistory | undefined> {
  const { histories = [], index = 0 } = base.archive ?? {};
  const read = async (): Promise<ArchivedHistory | undefined> =>
    (await readArchive(store)).histories.findLast(
      (candidate) =>
        histories.includes(candidate.id) &&
        candidate.bases.some(({ manifest }) => manifest.key !== base.key),
    );
  const history = await read();
  if (history === undefined || history.segments.some(({ last }) => last >= index)) return history;
  const untilMs = job.nowMs() + Math.min(waitMsMax, 2 * (history.record?.intervalMs ?? 0) + 20_000);
  await awaitSegment(store, history, { isReached: ({ last }) => last >= index, untilMs }, job);
  return await read();
}

interface ProofSpan {
  /** The base to load, and then the earlier ones, which are tried if that base is damaged. */
  readonly bases: readonly [ArchiveBase, ...ArchiveBase[]];
  readonly to: ArchiveBase;
}

/** Begins where the proofs end, so that they join. If the log lags, it ends at the newest base that is reached. */
function spanOf({ stretches, proofs }: ArchivedHistory, base: Manifest): ProofSpan | undefined {
  const bases = stretches.at(-1)?.bases ?? [];
  const to = bases.find(({ manifest }) => manifest.key === base.key) ?? bases.at(-1);
  if (to === undefined) return undefined;
  const earlier = bases.slice(0, bases.indexOf(to));
  const checkedIndex = proofs.reduce((most, { toIndex }) => Math.max(most, toIndex), -1);
  if (to.manifest.key !== base.key && to.index <= checkedIndex) return undefined;
  const near = earlier.filter(({ index }) => to.index - index <= entriesMax);
  const from = near.findLast(({ index }) => index <= checkedIndex) ?? near[0] ?? earlier.at(-1);
  return from && { bases: [from, ...earlier.slice(0, earlier.indexOf(from)).reverse()], to };
}

/** Rejects if the proof could not run. It returns a failed proof only if stored data is damaged or differs. */
async function replaySpan(
  store: ArchiveStore,
  history: ArchivedHistory,
  { bases, to }: ProofSpan,
  place: ReplayPlace,
): Promise<NewProof> {
  const begunMs = place.job.nowMs();
  const proofFrom = ({ manifest }: ArchiveBase): NewProof => ({
    history: history.id,
    from: manifest,
    to: to.manifest,
    restoreSeconds: (place.job.nowMs() - begunMs) / 1000,
  });
  try {
    const point = { history: history.id, targetIndex: to.index };
    const opened = await openArchive(
      store,
      { history, bases, point, throughIndex: to.index },
      place,
    );
    await using replay = opened.replay;
    const proof = proofFrom(opened.base);
    const found = await compareWith(replay, to.manifest);
    return typeof found === "string" ? proof : { ...proof, ...found };
  } catch (error) {
    if (error instanceof DamagedSegment) await writeRejection(store, history.id, error.segment);
    // Retention may delete a base meanwhile.
    if (!isDamage(error) || isOf(error, ["ArtifactMissing"])) throw error;
    return { ...proofFrom(bases[0]), problem: messageOf(error) };
  }
}
