/**
 * Decides whether a new cluster may take its name's data from another Kubernetes. See
 * src/operator/cluster/plan/first-start/DESIGN.md#other-sites.
 */

import { covers, type DataMark, type StoredHead } from "../../../../backup/index.ts";
import { advise, explain, type FirstStart } from "../../../types/index.ts";
import type { Facts } from "../facts/facts.ts";
import type { Plan } from "../types.ts";
import { consentCommand, isGiven, toTakeFromSite, unmatchedValue } from "./consents.ts";
import { ownPrefixAdvice, stateText, stopStart } from "./objections.ts";
import { isOtherSite } from "./record.ts";

type Site = NonNullable<FirstStart["data"]>["site"];

/** `site` is absent for this site's own data. */
export type SiteVerdict = { readonly stop: Plan } | { readonly site: Site };

/**
 * Judges the restored state by the heads that have it or continue it, because a cluster's site can
 * change after a backup. Without such a head, the backup's own `site` decides.
 */
export function judgeRestored(
  facts: Facts,
  heads: readonly StoredHead[],
  mark: DataMark,
  site: string | undefined,
): SiteVerdict {
  const related = heads.filter((it) => it.site !== undefined && covers(it, mark));
  if (related.length > 0) return judgeHeads(facts, related);
  return site === undefined ? { site: "Unknown" } : judgeHeads(facts, [{ ...mark, site }]);
}

/** `heads` are those of one cluster, which may have stored in several folders. */
export function judgeHeads(facts: Facts, heads: readonly StoredHead[]): SiteVerdict {
  const growing = heads.find((it) => it.activity === "Growing");
  const head = growing ?? heads.find((it) => it.history !== undefined) ?? heads[0];
  if (head === undefined || (!growing && heads.some((it) => !isOtherSite(facts, it.site))))
    return { site: undefined };
  if (!growing && heads.some((it) => it.activity === "Silent")) return { site: "Silent" };
  const consent = toTakeFromSite(facts, head);
  if (isGiven(facts, consent)) return { site: "Lost" };
  const take = consentCommand(facts, [consent], "any later writes of that site");
  const advice = explain(
    "this cluster has not started, because another Kubernetes has written the data that it would restore",
    `That is site ${head.site}, and this is site ${facts.status.site}. Its data reaches ${stateText(head)}`,
    growing
      ? "Its log is still growing, so its cluster runs"
      : "It has no open log, so nothing shows whether its cluster still runs",
    unmatchedValue(facts, [consent]),
    ownPrefixAdvice,
    advise`If that site is lost, or if you want a copy of its data, ${take}`,
  );
  return { stop: stopStart("DataOfOtherSite", advice) };
}

const warnings: Partial<Record<NonNullable<Site>, string>> = {
  Silent:
    "The data is from another Kubernetes, whose log has stopped growing. Make sure that its cluster does not serve again",
  Unknown:
    "The data does not record which Kubernetes wrote it. Make sure that no other Kubernetes still runs this cluster",
};

/** What the user has not been asked about. */
export const siteWarning = (start: FirstStart | undefined): string | undefined =>
  start?.data?.site && warnings[start.data.site];
