/**
 * The values of the annotation quoin.dev/start-consent. See
 * src/operator/cluster/plan/first-start/DESIGN.md#consents.
 */

import type { DataMark, StoredHead } from "../../../../backup/index.ts";
import { quoted } from "../../../../lib/text/quoted.ts";
import { annotationStartConsent, manualRemedy, type Remedy } from "../../../types/index.ts";
import { digestOf, type Folder } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";

const kinds = ["give-up", "lost-site", "unread"] as const;

/** One thing that a user can allow. */
export interface Consent {
  readonly kind: (typeof kinds)[number];
  /** Each of these gives it. The status offers the first. */
  readonly values: readonly string[];
}

/** What a cluster starts with. It has neither field if it is empty. */
export interface StartingData {
  /** Absent for a file without a manifest, such as a snapshot of etcd. */
  readonly mark?: DataMark | undefined;
  readonly uri?: string | undefined;
}

const tokenOf = ({ status }: Facts): string =>
  (status.lineage ?? status.clusterToken ?? "").slice(0, 8);

const ownerOf = ({ lineage, clusterID, id, fork }: DataMark): unknown => [
  lineage,
  clusterID,
  id,
  fork,
];

/** Whether a cluster may still be adding to this log. Without a site, no survey watches it. */
export const mayGrow = ({ activity, site, history }: StoredHead): boolean =>
  activity === "Growing" || (site === undefined && history !== undefined);

/**
 * The usual value names exact states. That of a growing log would be stale before it is pasted, so
 * the other value names only whose data it is, and this cluster's token in place of the revisions.
 */
function valuesFor(
  facts: Facts,
  kind: Consent["kind"],
  [state, other]: readonly [StoredHead, StartingData?],
  isGrowing: boolean,
): string[] {
  const owners = [
    facts.status.site,
    ownerOf(state),
    other?.mark ? ownerOf(other.mark) : other?.uri,
  ];
  const position = state.lineage === "" ? state.time : state.index;
  const exact = digestOf([owners, state.revision, position, other?.mark?.revision], 10);
  const values = [
    `${kind}-r${state.revision}-${exact}`,
    `${kind}-${tokenOf(facts)}-${digestOf(owners, 10)}`,
  ];
  return isGrowing ? values.toReversed() : values;
}

/** To start with `start`, although `head` is newer or unrelated. */
export const toGiveUp = (
  facts: Facts,
  head: StoredHead,
  start: StartingData,
  isGrowing: boolean,
): Consent => ({ kind: "give-up", values: valuesFor(facts, "give-up", [head, start], isGrowing) });

/** To take the data of the site that has written `head`. */
export const toTakeFromSite = (facts: Facts, head: StoredHead): Consent => ({
  kind: "lost-site",
  values: valuesFor(facts, "lost-site", [head], mayGrow(head)),
});

export const toSkip = (facts: Facts, { uri }: Folder): Consent => ({
  kind: "unread",
  values: [`unread-${tokenOf(facts)}-${digestOf(uri, 10)}`],
});

const givenValues = ({ cluster }: Facts): string[] =>
  (cluster.metadata.annotations?.[annotationStartConsent] ?? "")
    .split(",")
    .flatMap((it) => it.trim() || []);

/** Whether the annotation has one of the consent's own values. */
export const isNamed = (facts: Facts, { values }: Consent): boolean =>
  givenValues(facts).some((it) => values.includes(it));

/** No file in Git can have the UID. It says nothing about whether another site is lost. */
export const isGiven = (facts: Facts, consent: Consent): boolean =>
  isNamed(facts, consent) ||
  (consent.kind !== "lost-site" && givenValues(facts).includes(facts.cluster.metadata.uid ?? ""));

/** Values of another kind answer another question, and may still be needed. */
function isStillNeeded(facts: Facts, value: string, consents: readonly Consent[]): boolean {
  if (value === facts.cluster.metadata.uid || consents.some((it) => it.values.includes(value)))
    return true;
  const kind = kinds.find((it) => new RegExp(`^${it}-\\w+-[0-9a-f]{10}$`).test(value));
  return kind !== undefined && !consents.some((it) => it.kind === kind);
}

/** The command that gives all of `consents`. */
export function consentCommand(facts: Facts, consents: readonly Consent[], loses: string): Remedy {
  const { namespace, name } = facts.cluster.metadata;
  const kept = givenValues(facts).filter((it) => isStillNeeded(facts, it, consents));
  const added = consents.flatMap((it) => (isNamed(facts, it) ? [] : it.values.slice(0, 1)));
  const value = [...new Set([...kept, ...added])].join(",");
  const command = `kubectl -n ${namespace} annotate etcdcluster ${name} ${annotationStartConsent}=${value} --overwrite`;
  return manualRemedy(`run ${command}`, loses);
}

/** A fact for a message, if the annotation has a value that gives none of `consents`. */
export function unmatchedValue(facts: Facts, consents: readonly Consent[]): string | undefined {
  const value = givenValues(facts).find((it) => !isStillNeeded(facts, it, consents));
  return (
    value &&
    `The value ${quoted(value.slice(0, 80))} of ${annotationStartConsent} is mistyped, or was given for another case`
  );
}
