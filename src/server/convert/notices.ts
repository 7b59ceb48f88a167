/** What a conversion warns of. Its check prints the same sentences beforehand. */
import type { EtcdFolder } from "./etcd-folder.ts";

const dbBecomesFolder =
  "Under Quoin, member/snap/db is a folder or absent. A start script that tests it with -f takes the " +
  "member for empty, and may remove it from the cluster. Test the folder member/snap with -d instead.";
const membersCorrected =
  "The database lists other members or voters than the log. Quoin takes those of the log.";
const quotasKept =
  "The restored snapshot has quotas by prefix, which Quoin enforces. Every member must then be " +
  "Quoin. `quoin quota list` shows them.";
const quotasDropped =
  "The database has quotas by prefix from an earlier Quoin. They are dropped, because etcd has run " +
  "without them. Set them again with `quoin quota set` once every member is Quoin.";

const lockedOut = (users: readonly string[]): string =>
  `A user whose name is not UTF-8 cannot log in at a Quoin member. The data has ${users.length}, ` +
  `such as ${users.slice(0, 3).join(", ")}. Give their clients other users first.`;

export function noticesOf(folder: EtcdFolder): string[] {
  const { hasOutdatedMembers, quotas, isRestored, lockedOutUsers } = folder;
  return [
    ...(lockedOutUsers.length > 0 ? [lockedOut(lockedOutUsers)] : []),
    ...(hasOutdatedMembers ? [membersCorrected] : []),
    ...(quotas ? [isRestored ? quotasKept : quotasDropped] : []),
    dbBecomesFolder,
  ];
}
