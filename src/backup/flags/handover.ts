/**
 * The flags of `hand-over`, of `reopen`, and of a pair's lookup and claim.
 * Terms: src/backup/archive/DESIGN.md#terms
 */

import { quoted } from "../../lib/text/quoted.ts";
import { forceReopenVariable, handoverIdPattern, pairVariables } from "../archive-types.ts";
import { time } from "../catalog/shapes.ts";
import type {
  EpochClaimOptions,
  HandOverOptions,
  PairQuestion,
  ReopenOptions,
} from "../options.ts";
import type { Variables } from "../storage/kind.ts";
import { choiceOf, claimantOf, named, optional, pairNamesOf } from "./recurring.ts";
import { defaultBump } from "./restoring.ts";
import { clusterIdOf, sourceClusterOf } from "./storing.ts";
import { type FlagValues, invalid } from "./values.ts";

function handoverOf(flags: FlagValues, env: Variables): Omit<HandOverOptions, "kind" | "standby"> {
  const id = flags.required("id");
  if (!handoverIdPattern.test(id))
    throw invalid(
      `set --id to at most 63 letters and digits, with ".", "_" or "-" between them; it is ${quoted(id)}`,
    );
  return { id, cluster: choiceOf(flags).cluster, ...sourceClusterOf(flags, env) };
}

export function handOverOptions(flags: FlagValues, env: Variables): HandOverOptions {
  const common = handoverOf(flags, env);
  const standby = flags.required("standby");
  if (!/^[^\s\p{Cc}]{1,128}$/u.test(standby))
    throw invalid(`set --standby to a name without spaces; it is ${quoted(standby)}`);
  return { kind: "hand-over", ...common, standby };
}

export const reopenOptions = (flags: FlagValues, env: Variables): ReopenOptions => ({
  kind: "reopen",
  ...handoverOf(flags, env),
  namesCluster: !flags.lacks("cluster"),
  ...consentOf(flags, env),
  ...(flags.has("only-void") && { onlyVoid: true }),
  ...optional("pair", reopeningPairOf(flags, env)),
  // 0 means the default. Without a bump, the cluster would continue at the same revision as a
  // standby that was promoted by force.
  revisionBump: flags.count("bump-revision") || defaultBump,
});

function consentOf(flags: FlagValues, env: Variables): Pick<ReopenOptions, "force" | "ifVoided"> {
  if (!flags.has("if-voided"))
    return flags.has("force") || env[forceReopenVariable] === "true" ? { force: true } : {};
  if (flags.has("force")) throw invalid("give --force or --if-voided, not both");
  return { ifVoided: true };
}

/**
 * The flags by which `newest` asks whether this side of a pair should serve. Undefined without
 * them.
 */
export function pairQuestionOf(flags: FlagValues): PairQuestion | undefined {
  const other = flags.get("other-side");
  if (other === undefined) return undefined;
  return {
    other: named("other-side", other),
    ...optional("keep", flags.oneOf("keep", ["own", "other"])),
    mayBegin: flags.has("may-begin"),
  };
}

function reopeningPairOf(flags: FlagValues, env: Variables): ReopenOptions["pair"] {
  const names = pairNamesOf(flags, env);
  const claimant = claimantOf(env);
  return names && claimant && { ...names, ...claimant, ...optional("chosenAt", chosenAtOf(env)) };
}

export function claimOptions(flags: FlagValues, env: Variables): EpochClaimOptions {
  for (const flag of ["cluster", "other-side"]) named(flag, flags.required(flag));
  return {
    kind: "claim",
    side: flags.required("cluster"),
    otherSide: flags.required("other-side"),
    id: flags.required("id"),
    token: flags.required("token"),
    ...optional("clusterId", clusterIdOf(flags.get("cluster-id"))),
    ...optional("revision", flags.count("revision")),
    bump: flags.count("bump-revision") ?? 0,
    ...optional("after", flags.count("after")),
    isAdopted: flags.has("adopted"),
    ...optional("forcedAt", flags.time("forced-at")),
    ...optional("chosenAt", chosenAtOf(env)),
  };
}

/** The value is stored in the claim, and both sides take a claim with a bad field for damaged. */
function chosenAtOf(env: Variables): string | undefined {
  const text = env[pairVariables.chosenAt];
  if (!text) return undefined;
  if (time(text)) return text;
  throw invalid(
    `set ${pairVariables.chosenAt} to a time such as 2026-12-26T14:05:00Z; it is ${quoted(text)}`,
  );
}
