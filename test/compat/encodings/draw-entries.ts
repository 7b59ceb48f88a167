// Draws requests for every kind of entry that a client can cause, with odd values.

import { seededRandom } from "../../../rigs/random.ts";
import { textOfBytes } from "../../../src/lib/bytes/byte-text.ts";
import { v2Prefix } from "../../../src/lib/keys/reserved-keys.ts";
import type { Random } from "../../../src/ports/index.ts";
import { type Field, largest, negativeEnums, numbered, Requests, type Value } from "./draw.ts";

export interface Drawn {
  readonly method: string;
  readonly bytes: Buffer;
  /** Logs in with `password` first. If that fails, the request is anonymous. */
  readonly user: string;
}

/** What the cluster has at the moment of a draw. */
export interface Scene {
  readonly version: string;
  readonly revision: number;
}

export const password = "secret";

const users = ["ann", "m\udcfc", "m\udcfd", "m\ufffd", "\udced\udca0\udc80", "\u{1f480}", "\0"];
const roles = ["app", "root", "b\udcfc", "b\uffff", "b\u{10000}", "r".repeat(20_000)];
const keys = ["a", "b", "c", "\0", "\udcff", "k".repeat(20_000), `${textOfBytes(v2Prefix)}x`];
const leases = [1n, 2n, -1n, 2n ** 53n + 1n, largest, -largest - 1n];
const counters = [0n, 1n, 2n, -1n, 2n ** 32n, 2n ** 53n, largest, -largest - 1n];
const ttls = [9000n, 9000n, 9_000_000_000n, 9_000_000_001n, largest, 0n, -1n, -largest - 1n];
const hashes = ["", "AAAA", "AB==", "AA\r\nAA", "A", "AA=A", "\udcfc"];

export class Entries {
  readonly #random: Random;
  readonly #encoder: Requests;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#encoder = new Requests(seed);
  }

  /** Requests that add all users and roles, so that most of the later ones have an effect. */
  first(): Drawn[] {
    return [
      ...roles.flatMap((role) => [
        this.#drawn("Auth/RoleAdd", role),
        this.#drawn("Auth/RoleGrantPermission", role, numbered(2n, "a", "c")),
      ]),
      ...users.flatMap((user) => [
        this.#drawn("Auth/UserAdd", user, password),
        this.#drawn("Auth/UserGrantRole", user, this.#pick(roles)),
        this.#drawn("Auth/UserGrantRole", user, this.#pick(roles)),
      ]),
    ].map(asRoot);
  }

  /** The next requests. They leave no alarm behind. */
  next(scene: Scene): Drawn[] {
    const kind = this.#random.below(20);
    if (kind === 0) return this.#underAlarm(scene);
    return [kind <= 11 ? this.#ofAuth() : this.#ofData(scene)];
  }

  /**
   * Enables and cancels downgrades. Do not mix them with `next`: if etcd's periodic check finds one
   * enabled, etcd scans its log, and panics at an enum that it does not know.
   */
  downgrades(version: string): Drawn[] {
    const lower = `3.${Number(version.slice(2)) - 1}`;
    return [lower, `${lower}.0`, `${lower}.9-\udcfc`, version, ""].flatMap((target) => [
      asRoot(this.#drawn("Maintenance/Downgrade", 1n, target)),
      asRoot(this.#drawn("Maintenance/Downgrade", 2n)),
    ]);
  }

  addLearner(peerUrls: readonly string[]): Drawn {
    return this.#drawn("Cluster/MemberAdd", this.#pick(peerUrls), 1n);
  }

  /** Changes that learner, or a member that does not exist. */
  changeMember(learner: bigint, peerUrls: readonly string[]): Drawn {
    if (this.#oneIn(6)) return this.removeMember(this.#pick(counters));
    const id = this.#oneIn(6) ? this.#pick(counters) : learner;
    if (this.#oneIn(6)) return this.#drawn("Cluster/MemberPromote", id);
    return this.#drawn("Cluster/MemberUpdate", id, this.#pick(peerUrls));
  }

  removeMember(id: bigint): Drawn {
    return asRoot(this.#drawn("Cluster/MemberRemove", id));
  }

  #drawn(method: string, ...values: Value[]): Drawn {
    const user = this.#oneIn(4) ? this.#pick(users) : "root";
    return { method, bytes: this.#encoder.encode(numbered(...values)), user };
  }

  #ofData({ revision }: Scene): Drawn {
    const txn = (): Drawn => {
      const bytes = this.#encoder.encode(this.#txn(2));
      return { ...this.#drawn("KV/Txn"), bytes };
    };
    const compactAt = this.#oneIn(2) ? BigInt(revision) : this.#pick(counters);
    return this.#pick([
      () => this.#drawn("KV/Put", ...this.#put()),
      () => this.#drawn("KV/Put", ...this.#put()),
      () => this.#drawn("KV/DeleteRange", ...this.#span(), this.#flag()),
      txn,
      txn,
      () => this.#drawn("KV/Compact", compactAt, 1n),
      () => this.#drawn("Lease/LeaseGrant", this.#pick(ttls), this.#pick([0n, ...leases])),
      () => this.#drawn("Lease/LeaseRevoke", this.#pick(leases)),
    ])();
  }

  #put(): Value[] {
    const lease = this.#oneIn(4) ? this.#pick(leases) : 0n;
    return [this.#pick(keys), this.#pick(["", "\udcff"]), lease, this.#flag(), 0n, this.#flag()];
  }

  #span(): Value[] {
    return [this.#pick(keys), this.#oneIn(2) ? "" : this.#pick(keys)];
  }

  /**
   * A range reads the current revision, because older members dispute the others. A put keeps
   * nothing of the old key, because etcd panics if the same txn has deleted that.
   */
  #txn(depth: number): Field[] {
    const compare = (): Field => {
      const operand = this.#pick([4, 5, 6, 8]);
      const fields = numbered(this.#enum(4), this.#enum(5), this.#pick(keys));
      return [1, [...fields, [operand, this.#pick(counters)], [64, this.#span()[1]!]]];
    };
    const operations: (() => Field)[] = [
      () => [1, numbered(...this.#span(), this.#pick(counters))],
      () => [2, numbered(...this.#put().slice(0, 4))],
      () => [3, numbered(...this.#span(), this.#flag())],
    ];
    if (depth > 0) operations.push(() => [4, this.#txn(depth - 1)]);
    const branch = (number: number) => (): Field => [number, [this.#pick(operations)()]];
    return [compare, branch(2), branch(3)].flatMap((field) =>
      Array.from({ length: this.#random.below(3) }, field),
    );
  }

  #ofAuth(): Drawn {
    const user = this.#oneIn(20) ? "" : this.#pick(users);
    const role = this.#oneIn(20) ? "" : this.#pick(roles);
    const clearText = this.#oneIn(4) ? this.#pick(["", "\udcfc"]) : password;
    const hash = this.#pick(hashes);
    const span = this.#oneIn(3) ? ["a", "c"] : this.#span();
    const adding: [string, ...Value[]][] = [
      ["UserAdd", user, clearText, numbered(this.#flag()), hash],
      ["UserGrantRole", user, role],
      ["RoleAdd", role],
      ["RoleGrantPermission", role, numbered(this.#enum(3), ...span)],
    ];
    const [method, ...values] = this.#pick<[string, ...Value[]]>([
      ...adding,
      ...adding,
      ["AuthEnable"],
      ["AuthEnable"],
      ["AuthDisable"],
      ["AuthStatus"],
      ["Authenticate", user, clearText],
      ["UserChangePassword", user, clearText, hash],
      ["UserGet", user],
      ["UserList"],
      ["UserRevokeRole", user, role],
      ["UserRevokeRole", user, role],
      ["UserDelete", user],
      ["RoleGet", role],
      ["RoleList"],
      ["RoleGrantPermission", role],
      ["RoleRevokePermission", role, ...span],
      ["RoleRevokePermission", role, ...span],
      // Without the role root, nobody could compare the members.
      ["RoleDelete", role === "root" ? "" : role],
    ]);
    return this.#drawn(`Auth/${method}`, ...values);
  }

  /** etcd panics at an unknown action. 3.5 also does at an unknown alarm, and checks no permission during an alarm. */
  #underAlarm(scene: Scene): Drawn[] {
    const isOld = scene.version === "3.5";
    const alarm = this.#pick(isOld ? [0n, 1n, 2n] : [0n, 1n, 2n, 3n, -1n]);
    const member = this.#pick(counters);
    const act = (action: bigint): Drawn =>
      asRoot(this.#drawn("Maintenance/Alarm", action, member, alarm));
    const writes = [this.#ofData(scene), this.#ofData(scene), this.#ofData(scene)];
    return [act(1n), act(0n), ...(isOld ? writes.map(asRoot) : writes), act(2n)];
  }

  #enum(count: number): bigint {
    if (this.#oneIn(6)) return this.#pick([BigInt(count), ...negativeEnums]);
    return BigInt(this.#random.below(count));
  }

  #flag(): bigint {
    return this.#pick([0n, 0n, 0n, 0n, 1n, largest]);
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }
}

const asRoot = (drawn: Drawn): Drawn => ({ ...drawn, user: "root" });
