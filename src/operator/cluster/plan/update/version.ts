/** Tells which version the spec's image has, and reports a spec.version that says otherwise. */

import { advise, editRemedy, explain, type Problem } from "../../../types/index.ts";
import { serverImage } from "../../objects/index.ts";
import type { Facts } from "../facts/facts.ts";

/** What the members report that run the spec's image already. */
export const reportedVersions = ({ members, templateDigest }: Facts): string[] =>
  members.flatMap(({ pod, probe }) => (pod?.digest === templateDigest && probe?.version) || []);

/** In the order in which `serverImage` chooses. Only the members know the version behind a digest. */
export function specifiedVersion(facts: Facts): string | undefined {
  const { image, version } = facts.cluster.spec;
  const [ofDigest] = image?.digest === undefined ? [] : reportedVersions(facts);
  return ofDigest ?? image?.tag ?? version;
}

/** A tag such as `stable` is no conflict if the members report the version in spec.version. */
export function versionConflict(facts: Facts): Problem<"VersionConflict"> | undefined {
  const { cluster, context } = facts;
  const { image, version } = cluster.spec;
  const isOverridden = image?.digest !== undefined || (image?.tag ?? version) !== version;
  if (version === undefined || !isOverridden) return undefined;
  const running = reportedVersions(facts)[0] ?? (image?.digest ? undefined : image?.tag);
  if (running === undefined || running === version) return undefined;
  const fields = (["digest", "tag"] as const).flatMap((it) =>
    image?.[it] ? `spec.image.${it}` : [],
  );
  const unpin = editRemedy(Object.fromEntries(fields.map((it) => [it, null])));
  const advice = explain(
    `spec.version ${version} has no effect, because ${fields[0]} takes precedence`,
    `The cluster's image is ${serverImage(cluster, context.defaultImage)}`,
    advise`To keep that image, ${editRemedy({ "spec.version": null })}`,
    advise`To run ${version}, ${unpin}`,
  );
  return { reason: "VersionConflict", ...advice };
}
