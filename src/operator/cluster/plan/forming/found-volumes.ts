/** Adopts, discards or refuses the volumes that a new cluster finds under its name. */

import { advise, explain, type LatchedTls, type TlsMode } from "../../../types/index.ts";
import { imageVersion, mergeRecords } from "../../objects/index.ts";
import { detachStep, type Facts, stepPlan, stopPlan } from "../facts/facts.ts";
import { standbyAdoption } from "../pair/standby.ts";
import { firstPorts, latchTls } from "../tls/status.ts";
import type { LatchSet, Plan } from "../types.ts";

/** Does what spec.bootstrap.existingVolumes says. */
export function foundVolumes(facts: Facts): Plan {
  const volumes = facts.observed.foreignVolumes;
  const names = volumes.map((it) => it.name).join(", ");
  const decision = facts.cluster.spec.bootstrap?.existingVolumes ?? "Refuse";
  const first = volumes[0];
  if (decision === "Discard" && first !== undefined) {
    return stepPlan(
      detachStep(first.name, first.uid),
      "DetachingVolume",
      `discarding ${first.name}: the volume is kept and labelled quoin.dev/detached-from`,
    );
  }
  const adoption = standbyAdoption(facts, names);
  if (adoption !== undefined) return adoption;
  // Ignore volumes on which no member started, such as that of an interrupted restore.
  const tokens = new Set(volumes.filter((it) => it.hasInitialCluster).map((it) => it.token));
  const [clusterToken] = tokens;
  if (decision === "Adopt" && clusterToken !== undefined && tokens.size === 1) {
    const tls = adoptedTls(
      facts,
      volumes.some((it) => it.hasInitialCluster && it.peerUrlScheme !== "http"),
    );
    const record = mergeRecords(
      volumes.filter((it) => it.hasInitialCluster).map((it) => it.record ?? {}),
    );
    return stepPlan(
      {
        kind: "latch",
        set: {
          clusterToken,
          ...adoptedPlatform(facts),
          ...runningVersions(facts),
          ...latchTls(tls),
          ...firstPorts(
            facts,
            tls,
            volumes.some((it) => it.hasInitialCluster && it.peerUrlScheme === "both"),
          ),
          ...record,
        },
      },
      "Adopting",
      `adopting the cluster on ${names}`,
    );
  }
  const { restore, import: imported } = facts.intent;
  const withoutPair = restore ? "restore the backup" : imported ? "import anew" : "start empty";
  const afterDiscard =
    facts.intent.kind === "Pair"
      ? "take the pair's data from the storage without the writes that were not archived"
      : withoutPair;
  const advice = explain(
    `volumes of this name exist: ${names}`,
    tokens.size === 0 && "No member has ever started on them",
    tokens.size > 1 && "They belong to more than one cluster",
    tokens.size > 0 &&
      advise`To run the cluster that they hold, set spec.bootstrap.existingVolumes to Adopt`,
    advise`To ${afterDiscard}, set spec.bootstrap.existingVolumes to Discard. That keeps them detached`,
  );
  return stopPlan("VolumesFound", advice);
}

/** An adopted cluster keeps its peer URL scheme, because the URLs are in its member list. */
function adoptedTls(facts: Facts, peerTls: boolean): LatchedTls {
  const { client, peer } = facts.cluster.spec.tls ?? {};
  const mode = (asked: TlsMode | undefined, isSecure: boolean): TlsMode => {
    if (!isSecure) return "Disabled";
    return asked === undefined || asked === "Disabled" ? "Operator" : asked;
  };
  const clientTls = facts.members.find((it) => it.statefulSet !== undefined)?.statefulSet
    ?.clientTls;
  return {
    client: client?.mode ?? mode(undefined, clientTls ?? peerTls),
    peer: mode(peer?.mode, peerTls),
  };
}

/** Running members keep their user ids, because a change would restart them. */
function adoptedPlatform({ members, context: { platform = {} } }: Facts): LatchSet {
  const sets = members.flatMap((it) => it.statefulSet ?? []);
  if (sets.length === 0) return platform;
  const { podIds: _, ...others } = platform;
  return sets.some((it) => it.hasAssignedIds) ? { ...others, podIds: "Assigned" } : others;
}

/** The image of most orphaned StatefulSets. Without any, it is latched once the cluster answers. */
function runningVersions(facts: Facts): Pick<LatchSet, "version" | "image"> {
  const images = facts.members.flatMap((it) => it.statefulSet?.image ?? []);
  const count = (image: string): number => images.filter((other) => other === image).length;
  const [image] = images.toSorted((a, b) => count(b) - count(a));
  return image === undefined ? {} : { version: imageVersion(image), image };
}
