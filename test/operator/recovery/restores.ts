/** Story commands that request restores, make them fail and list the remaining volumes. */
import type { BackupErrorCode } from "../../../src/backup/index.ts";
import type { RestoreRequest } from "../../../src/operator/cluster/observe/types.ts";
import type { World } from "../world.ts";

const locationNamed = (name: string) => ({ pvc: { claimName: "backups" }, key: `${name}.db` });

/** A ready EtcdRestore of a backup at revision 100, bumped to 1100. */
export function requestNamed(name: string): RestoreRequest {
  const restore = { source: { location: locationNamed(name) }, revisionBump: 1000 };
  return { request: `ns/${name}/uid-${name}`, restore, revision: 100 };
}

/**
 * restore NAME         an EtcdRestore is ready;   restore      it is deleted
 * restores N|REASON    restore Jobs end with revision N, or fail for that reason
 * backup NAME|missing  what spec.bootstrap.restore leads to
 * odd, even            HashKV of the newest member differs from the others', or not
 * lose-everything      every pod and volume is deleted at once
 * seed-has STATE NAMES the users of the next seed are `prepared`, `unprepared` or `unread`
 * cancel               the running restore gets spec.cancel
 * volumes              says what volumes there are
 */
export function playRestore(world: World, command: string, rest: readonly string[]): string[] {
  const [argument = ""] = rest;
  switch (command) {
    case "restore":
      world.isCancelled = false;
      world.request = argument === "" ? undefined : requestNamed(argument);
      return [];
    case "restores":
      world.restoreResult = /^\d+$/.test(argument)
        ? Number(argument)
        : (argument as BackupErrorCode);
      return [];
    case "backup": {
      const location = locationNamed(argument);
      const reason = "BackupNotFound";
      world.bootstrapSource =
        argument === "missing"
          ? { kind: "missing", reason, message: "there is no EtcdBackup of that name" }
          : {
              kind: "found",
              source: { location, uri: `pvc://backups/${location.key}`, revision: 100 },
            };
      return [];
    }
    case "seed-has": {
      const found = { isPrepared: argument === "prepared", others: rest.slice(1) };
      world.seedAccess = argument === "unread" || argument === "hidden" ? undefined : found;
      world.seedDenied = argument === "hidden" ? "permission denied" : undefined;
      return [];
    }
    case "cancel":
      world.isCancelled = true;
      return [];
    case "odd":
      world.odd.add([...world.volumes.keys()].at(-1) ?? "");
      return [];
    case "even":
      world.odd.clear();
      return [];
    case "lose-everything":
      world.pods.clear();
      world.volumes.clear();
      world.elect();
      return [];
    default:
      return [...world.volumes.values()].map(
        (v) => `  = ${v.claim} of ${v.token}${v.detached ? ", detached" : ""}`,
      );
  }
}
