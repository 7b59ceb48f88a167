/**
 * Stores v2's users and roles as JSON in a root of the v2 tree that /v2/keys cannot reach:
 *
 *     /auth/enabled       true, or absent
 *     /auth/users/NAME    User
 *     /auth/roles/NAME    Role
 */
import {
  authRoot,
  type V2Error,
  type V2Event,
  type V2Listing,
  type V2Write,
} from "../../core/v2store/index.ts";
import { asBuffer } from "../../lib/bytes/bytes.ts";
import type { Member } from "../../server/index.ts";
import { fromUtf8Bytes, HttpError, toUtf8Bytes } from "./admin-route.ts";
import {
  allKeys,
  authError,
  newRole,
  root,
  type V2Role,
  type V2User,
  withRootRole,
} from "./auth-records.ts";

/** Every member holds all records in memory. */
const storedBytesMax = 8 << 20;
const attemptsMax = 20;
const conflicts: readonly V2Error["code"][] = ["CompareFailed", "NodeExists", "KeyNotFound"];

type RecordName = "enabled" | `users/${string}` | `roles/${string}`;

export interface AuthState {
  readonly enabled: boolean;
  readonly users: ReadonlyMap<string, V2User>;
  /** Includes the role root, which is not stored. */
  readonly roles: ReadonlyMap<string, V2Role>;
}

export class AuthStore {
  readonly #v2: Member["v2"];
  /** Valid while `changes` equals the store's count. Requests share the load. */
  #cache:
    | { readonly changes: number; readonly loading: Promise<AuthState>; state?: AuthState }
    | undefined;

  constructor(member: Member) {
    this.#v2 = member.v2;
  }

  /** This member's state, if it is known without a read. */
  get cached(): AuthState | undefined {
    return this.#validCache()?.state;
  }

  /** This member's state. Rejects if it cannot be read. */
  async local(): Promise<AuthState> {
    const cache = this.#validCache() ?? {
      changes: this.#v2.rootChanges(authRoot),
      loading: this.#list(false).then(stateOf),
    };
    this.#cache = cache;
    try {
      cache.state = await cache.loading;
      return cache.state;
    } catch (error) {
      this.#cache = undefined;
      throw error;
    }
  }

  /** The cluster's state, by a linearizable read. */
  async latest(): Promise<AuthState> {
    return stateOf(await this.#list(true));
  }

  /**
   * Replaces one record with what `decide` returns, or deletes it for undefined. `decide` sees the
   * cluster's state and may throw. It runs again if another request changed the record meanwhile.
   */
  async change<T>(name: RecordName, decide: (state: AuthState) => T): Promise<T> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const listing = await this.#list(true);
      const record = decide(stateOf(listing));
      const write = writeOf(listing, toUtf8Bytes(`${authRoot}/${name}`), record);
      const result = await new Promise<V2Event | V2Error>((done) => this.#v2.write(write, done));
      if (result.kind === "event") return record;
      if (!conflicts.includes(result.code)) throw storeError(result);
    }
    throw authError(409, `Other requests keep changing ${name}. Try again.`);
  }

  #validCache() {
    return this.#cache?.changes === this.#v2.rootChanges(authRoot) ? this.#cache : undefined;
  }

  async #list(quorum: boolean): Promise<V2Listing> {
    const read = { path: authRoot, recursive: true, hidden: true, quorum };
    const result = await new Promise<V2Listing | V2Error>((done) => this.#v2.get(read, done));
    if (result.kind === "error") throw storeError(result);
    return result;
  }
}

const storeError = ({ cause }: V2Error): HttpError => new HttpError(500, fromUtf8Bytes(cause));

function stateOf({ children }: V2Listing): AuthState {
  const records = <T>(directory: string): T[] =>
    (children.get(directory) ?? []).flatMap(({ value }) =>
      value === undefined ? [] : [JSON.parse(asBuffer(value).toString()) as T],
    );
  const users = records<V2User>(`${authRoot}/users`).map(withRootRole);
  const roles = [...records<V2Role>(`${authRoot}/roles`), newRole(root, allKeys)];
  return {
    enabled: children.get(authRoot)?.some(({ path }) => path === `${authRoot}/enabled`) === true,
    users: new Map(users.map((user) => [user.user, user])),
    roles: new Map(roles.map((role) => [role.role, role])),
  };
}

/** A write that succeeds only if the record is still as in `listing`. */
function writeOf(listing: V2Listing, path: string, record: unknown): V2Write {
  const nodes = [...listing.children.values()].flat();
  const old = nodes.find((node) => node.path === path);
  const prevIndex = old && String(old.modifiedIndex);
  if (record === undefined) return { action: "compareAndDelete", path, prevIndex };
  const value = Buffer.from(JSON.stringify(record));
  const growth = value.length - (old?.value?.length ?? 0);
  const storedBytes = nodes.reduce((sum, node) => sum + (node.value?.length ?? 0), 0);
  if (growth > 0 && storedBytes + growth > storedBytesMax) {
    throw authError(413, "Users and roles would take more than 8 MiB. Remove some first.");
  }
  return { action: old === undefined ? "create" : "compareAndSwap", path, value, prevIndex };
}
