/**
 * Decides which EtcdUser or EtcdRole manages each user or role name in etcd, and which names to
 * delete there.
 */
import { quoted } from "../../../lib/text/quoted.ts";
import {
  type EtcdRole,
  type EtcdUser,
  explainStop,
  nameInCluster,
  type UserSummary,
} from "../../types/index.ts";
import { resourcesMax } from "../objects.ts";
import { type AuthTask, type OperatorIdentity, stalled } from "./types.ts";

export interface NameClaims<T> {
  /** By the name in the cluster. */
  readonly accepted: ReadonlyMap<string, T>;
  /** A task without steps for each other resource. It only reports why the resource is refused. */
  readonly refused: readonly AuthTask[];
}

/** The users that the operator and its Jobs depend on. No EtcdUser may change them. */
export const operatorUserNames = ({ user, certificateName }: OperatorIdentity): string[] => [
  ...new Set(["root", user?.name, certificateName].filter((name): name is string => !!name)),
];

/** Of two resources with the same name, the older one is accepted. */
export function claimNames<T extends EtcdUser | EtcdRole>(
  all: readonly T[],
  reserved: readonly string[],
): NameClaims<T> {
  const accepted = new Map<string, T>();
  const refused: AuthTask[] = [];
  // A reserved name counts for the limit too. `readSecrets` calls this function before the reserved
  // names are known, and must not skip a user that the plan accepts later.
  const names = new Set<string>();
  const order = ({ metadata }: T): string => `${metadata.creationTimestamp} ${metadata.name}`;
  for (const subject of all.toSorted((a, b) => (order(a) < order(b) ? -1 : 1))) {
    const { size } = names.add(nameInCluster(subject));
    const summary = refusal(subject, accepted, reserved, size);
    if (summary === undefined) accepted.set(nameInCluster(subject), subject);
    else refused.push({ subject, steps: [], summary });
  }
  return { accepted, refused };
}

function refusal(
  subject: EtcdUser | EtcdRole,
  accepted: ReadonlyMap<string, EtcdUser | EtcdRole>,
  reserved: readonly string[],
  count: number,
): UserSummary | undefined {
  const { kind } = subject;
  const name = nameInCluster(subject);
  if (reserved.includes(name)) {
    const message = explainStop(
      `the operator uses the name ${quoted(name)}`,
      `create the ${kind} with another name`,
    );
    return stalled("NameReserved", message);
  }
  const first = accepted.get(name)?.metadata.name;
  if (first !== undefined) {
    const message = explainStop(
      `${kind} ${first} already manages ${quoted(name)}`,
      `delete this ${kind}`,
      `delete ${kind} ${first}`,
    );
    return stalled("NameConflict", message);
  }
  if (count <= resourcesMax) return undefined;
  const limit = `a cluster can have at most ${resourcesMax} ${kind}s`;
  return stalled("TooMany", explainStop(limit, `delete another ${kind}`));
}

/**
 * The names in `recorded`, from status.auth, that have lost their resource and still exist in etcd.
 * The operator deletes no other names.
 */
export const namesToDelete = (
  recorded: readonly string[],
  { accepted }: NameClaims<unknown>,
  stored: ReadonlyMap<string, unknown>,
  reserved: readonly string[],
): string[] =>
  recorded.filter((it) => !accepted.has(it) && stored.has(it) && !reserved.includes(it));

/**
 * The names to write to status.auth before they are created, so that the operator deletes them once
 * their resource is gone. `pendingDeletions` stay in the list until etcd no longer has them.
 */
export function namesToRecord(
  claims: NameClaims<EtcdUser | EtcdRole>,
  pendingDeletions: readonly string[],
) {
  const owned = [...claims.accepted].filter(
    ([, resource]) => resource.spec.deletionPolicy !== "Retain",
  );
  return [...owned.map(([name]) => name), ...pendingDeletions].sort();
}
