/** How the members agree on the ID of their data (src/server/apply/DESIGN.md#the-id). */
import type { Cluster } from "../../core/membership/index.ts";
import { type Entry, EntryType } from "../../core/raft/index.ts";
import { hexId } from "../../core/types.ts";
import { quoinpb } from "../../proto/index.ts";
import { childOf } from "../../storage/backend/index.ts";
import { decodeLogged } from "../requests.ts";

type Identity = quoinpb.Identity;

/** A place in the log: the last applied entry, and the state after it. */
interface Place {
  readonly index: number;
  readonly revision: number;
  readonly hasServed: boolean;
}

export const idOf = (randomBits: bigint): string => hexId(randomBits).padStart(16, "0");

/** False until the first publication, also after a restore. etcd and older releases keep this state too. */
export const hasServed = (cluster: Cluster): boolean =>
  cluster.members().some(({ clientURLs }) => clientURLs.length > 0) ||
  cluster.state().removed.length > 0;

/** The record that a member publishes. */
export function proposedIdentity(
  own: Identity | undefined,
  newId: string,
  { index, hasServed }: Omit<Place, "revision">,
): Identity {
  if (!hasServed) {
    // Only a recovery by an older release leaves an ID here.
    return { ...childOf(own, own?.id === "" ? own.parentRevision : 0), id: newId };
  }
  if (own?.id) return { ...own, index };
  return quoinpb.newIdentity({ ...own, id: newId, isLate: true, index });
}

/** Gives the record this label key, unless it has one. */
export const withLabelKey = (record: Identity, labelKey = ""): Identity =>
  record.labelKey === "" && labelKey !== "" ? { ...record, labelKey } : record;

/** The record after an entry with this proposal. */
export function nextIdentity(
  own: Identity | undefined,
  proposal: Identity,
  before: Place,
): Identity | undefined {
  const record = winningRecord(own, proposal, before);
  return record && withLabelKey(record, own?.labelKey);
}

function winningRecord(
  own: Identity | undefined,
  proposal: Identity,
  before: Place,
): Identity | undefined {
  const parentRevision = proposal.parentRevision || before.revision;
  if (!before.hasServed) {
    // A restore by an older release leaves no record, but new data has no revisions yet.
    const hasParent = own !== undefined || proposal.isForced || parentRevision > 1;
    return { ...proposal, index: before.index, ...(hasParent && { parentRevision }) };
  }
  if (proposal.index <= (own?.index ?? 0)) return own;
  if (proposal.isForced) return { ...proposal, parentRevision };
  // The proposer may have missed the parents under an older release.
  if (own === undefined || proposal.parents.length > own.parents.length) return proposal;
  const { parents } = own;
  return { ...proposal, parents, parentRevision: own.parentRevision || proposal.parentRevision };
}

/** The record after entries that a stopped member has not applied. Its `parentRevision` is not reliable. */
export function identityAfter(
  own: Identity | undefined,
  tail: readonly Entry[],
): Identity | undefined {
  return tail.reduce((record, { type, data, index }) => {
    if (type !== EntryType.Normal) return record;
    const proposal = decodeLogged(data).clusterMemberAttrSet?.identity;
    if (proposal === undefined) return record;
    const isFirst = !record?.id && proposal.index === 0;
    return nextIdentity(record, proposal, { index: index - 1, revision: 0, hasServed: !isFirst });
  }, own);
}
