// What truly stands between the files and a recovery that needs no person.

import { isPinned, secretsIn, uriOf } from "../files.ts";
import { newestOf } from "../model/storages.ts";
import type { Loss, Owner } from "../owner.ts";
import type { Checks } from "./checks.ts";

export interface Obstacle {
  readonly name: string;
  /** `mendable` must make BackupReady False. `unforeseen` depends on the loss, so no status can know it. */
  readonly kind: "mendable" | "chosen" | "passing" | "unforeseen";
}

/** Files are sound if this is empty. An obstacle need not stop the recovery. */
export function obstaclesOf(checks: Checks, owner: Owner, loss: Loss): Obstacle[] {
  const { files, site, namespace } = owner;
  const restore = files.cluster.bootstrap?.restore;
  const { location, scheduleRef } = restore?.source ?? {};
  const schedules = Object.values(files.schedules);
  const named = checks.named(owner);
  const newest = newestOf(named);
  const latest = newestOf([...named, ...checks.storages.restorable([...owner.removedMs.keys()])]);
  const surviving = named.filter((it) => loss.keepsDisk || !it.storage.startsWith("pvc:"));
  const life = namespace.serving?.cluster.life;
  const source = location ?? files.schedules[scheduleRef?.name ?? ""]?.destination;
  const isAlone = (uri: string): boolean => schedules.every((it) => uriOf(it.destination) === uri);
  const hasVolume = [source, ...schedules.map((it) => it.destination)].some((it) => it?.pvc);
  const reportedMs = (storage: string): number =>
    named.findLast((it) => it.storage === storage && it.state.life === life && it.isReported)
      ?.storedMs ?? 0;
  const found: Record<Obstacle["kind"], Record<string, unknown>> = {
    mendable: {
      // A scheduleRef leaves out another schedule's backups, also in the same folder.
      "another source":
        ((source ?? scheduleRef) && !(source && isAlone(uriOf(source)))) ||
        (scheduleRef && !location && schedules.length > 1),
      "leftover choice": isPinned(restore?.source ?? {}),
      "missing Secret": secretsIn(schedules, restore).some((it) => !(it in files.secrets)),
      "own key":
        restore?.encryption &&
        schedules.some(
          (it) =>
            it.encryption?.identitySecretRef?.name !== restore.encryption?.identitySecretRef?.name,
        ),
      "second cluster": named.some((it) => checks.ownerOf(it.state.life) !== owner),
    },
    chosen: {
      "no bootstrap": restore === undefined,
      "no schedule": schedules.length === 0,
      "public keys": schedules.some((it) => it.encryption && !it.encryption.identitySecretRef),
    },
    passing: {
      "lost disk": hasVolume && !loss.keepsDisk,
      "nothing stored of this life": newest?.state.life !== life,
      "unrelated data": named.some((it) => life && !it.state.life.isRelatedTo(life)),
      "data of an earlier site": newest?.site !== undefined && newest.site !== site,
    },
    unforeseen: {
      "lost Kubernetes": loss.of === "Kubernetes",
      // Only the report of a backup tells the operator what the folder has.
      "a second cluster since the last backup": named.some(
        (it) => checks.ownerOf(it.state.life) !== owner && it.storedMs > reportedMs(it.storage),
      ),
      "data in a new destination": [...owner.namedSinceMs].some(([storage, sinceMs]) => {
        const times = named.filter((it) => it.storage === storage).map((it) => it.storedMs);
        return times.length > 0 && Math.max(...times) < sinceMs;
      }),
      // No report of the cluster's own backups covers that storage.
      "a deleted key in no schedule's storage":
        location?.key !== undefined &&
        !schedules.some((it) => uriOf(it.destination) === uriOf(location)) &&
        !checks.storages.present.some((it) => it.key === location.key),
      // Only the status of a schedule knows what that has stored.
      "the newest data is of a removed schedule":
        latest && latest.storedMs <= (owner.removedMs.get(latest.storage) ?? -1),
      // Nothing shows whether the annotation is in Git.
      "a consent that still fits": checks.consentsFor(owner, surviving).length > 0,
      // The status counts a volume as lost with its namespace.
      "kept disk": hasVolume && loss.keepsDisk,
    },
  };
  return Object.entries(found).flatMap(([kind, all]) =>
    Object.keys(all).flatMap((name) => (all[name] ? { name, kind: kind as Obstacle["kind"] } : [])),
  );
}
