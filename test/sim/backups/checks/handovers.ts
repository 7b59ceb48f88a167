// Checks that a handover loses no write, and leaves one writer unless the source was reopened with a bump.

import { quoinpb } from "../../../../src/proto/index.ts";
import type { Life } from "../model/life.ts";
import type { Scene } from "../scene.ts";
import type { Attempt } from "./attempt.ts";
import { stateText } from "./claims.ts";

const { PREPARED, CLOSED, REOPENED } = quoinpb.HandoverPhase;
/** The bump of a forced promotion, and as much again for the writes after it. */
const jumpMin = 2_000_000_000;

/**
 * Whether `hand-over` may refuse an ID that has never closed `source`. It announces the ID again when the archive
 * begins a new history. An ID has only one answer, so an answer to the earlier announcement uses the ID up.
 */
export function mayBeRefused({ ledger }: Scene, id: string, source: Life): boolean {
  const records = source.handovers.filter((it) => it.id === id);
  const histories = new Set(records.map((it) => it.history));
  const isAnswerStale = records.slice(0, -1).some(({ index }) => index === ledger.answers.get(id));
  return histories.size > 1 && isAnswerStale && records.every((it) => it.phase === PREPARED);
}

/** `promotions` are those of all standbys that followed `source` during the handover `id`. */
export function checkHandover(
  { world }: Scene,
  id: string,
  source: Life,
  promotions: readonly Attempt[],
): void {
  const [closed, reopened] = [CLOSED, REOPENED].map((phase) =>
    source.handovers.find((it) => it.id === id && it.phase === phase),
  );
  if (closed && reopened && reopened.revision < closed.revision + jumpMin)
    world.fail("one side writes", `${source} is open without a bump beyond a forced promotion`);
  const [first, second] = promotions;
  if (first === undefined) return;
  const serves = `${first.program.name} serves`;
  const fail = (how: string): void => world.fail("one side writes", `${serves}, ${how}`);
  if (second !== undefined) fail(`and so does ${second.program.name}`);
  else if (first.report.handover?.id !== id) fail(`but not by ${id}`);
  else if (closed === undefined) fail(`and ${source} has never closed`);
  const last = source.atIndex(closed?.index ?? Number.POSITIVE_INFINITY);
  const { hash, revision, bump } = first.restored ?? {};
  if (hash === last.hash && revision === last.revision && bump === 0) return;
  const how = `${serves} with revision ${revision} + ${bump}, and not ${stateText(last)}`;
  world.fail("a handover loses nothing", how);
}
