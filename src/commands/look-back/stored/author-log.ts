// Notes during a replay who made each revision.

import { assert } from "../../../lib/assert.ts";
import type { rpcpb } from "../../../proto/index.ts";
import type { Author } from "../past/types.ts";

export class AuthorLog {
  /** Of all entries that began at the revision before, the last one has made a revision. */
  readonly #byRevision = new Map<number, Author>();
  /** The revision at which each name's user was last deleted. */
  readonly #deletions = new Map<string, number>();

  get size(): number {
    return this.#byRevision.size;
  }

  /** `revision` is the one before the request. */
  add({ header, leaseRevoke, authUserDelete }: rpcpb.InternalRaftRequest, revision: number): void {
    if (authUserDelete !== undefined) this.#deletions.set(authUserDelete.name, revision);
    const name = header?.username ?? "";
    // The leader revokes an expired lease as root, with the entry that root's own request would make.
    const user = leaseRevoke !== undefined && name === "root" ? "" : name;
    const reusedAfter = this.#deletions.get(user);
    this.#byRevision.set(revision + 1, {
      user,
      ...(leaseRevoke && { endsLease: true }),
      ...(reusedAfter && { reusedAfter }),
    });
  }

  of(revision: number): Author {
    const author = this.#byRevision.get(revision);
    assert(author !== undefined, "an entry has made each revision");
    return author;
  }

  forgetRevisions(): void {
    this.#byRevision.clear();
  }
}
