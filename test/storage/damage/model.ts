// What a member must serve after the requests of a story, computed without any code of the member.

import assert from "node:assert/strict";
import { decodeKeyValue, type RangeResult } from "../../../src/core/mvcc/index.ts";
import type { LeaseId, Revision } from "../../../src/core/types.ts";
import type { V2Error, V2Listing } from "../../../src/core/v2store/index.ts";
import { toLatin1 } from "../../../src/lib/bytes/bytes.ts";
import type { Random } from "../../../src/ports/index.ts";
import { authpb, leasepb, quotapb, rpcpb } from "../../../src/proto/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { answer } from "../../server/cluster.ts";

/** Sorted lines such as `key k/1 = ...`, one for each thing in the store. */
export type State = readonly string[];

const bytes = (text: string): Buffer => Buffer.from(text, "latin1");
const keys = rpcpb.newRangeRequest({ key: bytes("k/"), rangeEnd: bytes("k0") });

interface Key {
  readonly created: number;
  readonly modified: number;
  readonly version: number;
  readonly lease: bigint;
  readonly value: string;
}

const describeKey = ({ created, modified, version, lease, value }: Key): string =>
  `${created} ${modified} ${version} ${lease} ${JSON.stringify(value)}`;

export class Model {
  readonly #random: Random;
  readonly #keys = new Map<string, Key>();
  readonly #leases = new Set<bigint>();
  /** Users, quotas and v2 nodes, by the name of their line. */
  readonly #others = new Map<string, string>();
  /** The events of the keys since the compaction. */
  #events: { readonly revision: number; readonly name: string }[] = [];
  #revision = 1;
  #compacted = 0;
  #steps = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get state(): State {
    return [
      `revision = ${this.#revision}`,
      `compacted = ${this.#compacted}`,
      ...Array.from(this.#keys, ([name, key]) => `key ${name} = ${describeKey(key)}`),
      ...this.#events.map(({ revision, name }) => `event ${revision} = ${name}`),
      ...Array.from(this.#leases, (id) => `lease ${id}`),
      ...Array.from(this.#others, ([name, value]) => `${name} = ${value}`),
    ].sort();
  }

  /** Sends one random write, and resolves when it is acknowledged. Each changes the state. */
  async step(member: Member): Promise<void> {
    const kind = this.#random.below(100);
    const send = (request: Partial<rpcpb.InternalRaftRequest>) =>
      answer((reply) => member.proposals.propose(rpcpb.newInternalRaftRequest(request), reply));
    this.#steps++;
    if (kind < 10 && this.#keys.size > 0) await send(this.#delete());
    else if (kind < 20) await send(this.#lease());
    else if (kind < 30) await send(this.#user());
    else if (kind < 35) await answer((reply) => member.quotas.set(this.#quota(), reply));
    else if (kind < 45) await this.#setV2(member);
    else if (kind < 47 && this.#revision - 20 > this.#compacted) await send(this.#compact());
    else await send(this.#put());
  }

  #pick<T>(list: Iterable<T>): T {
    const all = [...list];
    return all[this.#random.below(all.length)] as T;
  }

  #put() {
    const name = `k/${this.#random.below(60)}`;
    const value = `${this.#steps};`.repeat(this.#pick([1, 5, 30, 30, 300, 1000]));
    const lease = this.#pick([0n, 0n, 0n, ...this.#leases]);
    const before = this.#keys.get(name);
    const modified = ++this.#revision;
    const version = (before?.version ?? 0) + 1;
    this.#keys.set(name, { created: before?.created ?? modified, modified, version, lease, value });
    this.#events.push({ revision: modified, name });
    return {
      put: rpcpb.newPutRequest({ key: bytes(name), value: bytes(value), lease: lease as LeaseId }),
    };
  }

  #delete() {
    const name = this.#pick(this.#keys.keys());
    this.#remove([name]);
    return { deleteRange: rpcpb.newDeleteRangeRequest({ key: bytes(name) }) };
  }

  #remove(names: readonly string[]): void {
    if (names.length > 0) this.#revision++;
    for (const name of names) {
      this.#keys.delete(name);
      this.#events.push({ revision: this.#revision, name });
    }
  }

  #lease() {
    const id = BigInt(1 + this.#random.below(6)) as LeaseId;
    if (!this.#leases.delete(id)) {
      this.#leases.add(id);
      return { leaseGrant: { id, ttl: 86_400 } };
    }
    this.#remove([...this.#keys].flatMap(([name, key]) => (key.lease === id ? [name] : [])));
    return { leaseRevoke: { id } };
  }

  #user() {
    const name = `u${this.#random.below(6)}`;
    if (this.#others.delete(`user ${name}`)) return { authUserDelete: { name } };
    const hash = `hash${this.#steps}`;
    this.#others.set(`user ${name}`, hash);
    const hashedPassword = bytes(hash).toString("base64");
    return { authUserAdd: rpcpb.newAuthUserAddRequest({ name, hashedPassword }) };
  }

  #quota(): quotapb.Rule {
    const prefix = `/tenant${this.#random.below(3)}/`;
    this.#others.set(`quota ${prefix}`, `${this.#steps}`);
    return quotapb.newRule({ prefix: bytes(prefix), keys: this.#steps });
  }

  async #setV2(member: Member): Promise<void> {
    const path = `/1/n${this.#random.below(8)}`;
    const write = { action: "set", path, value: bytes(`${this.#steps}`) } as const;
    const result = await new Promise((resolve) => member.v2.write(write, resolve));
    assert.notEqual((result as V2Error).kind, "error");
    this.#others.set(`v2 ${path}`, `${this.#steps}`);
    this.#revision++;
  }

  #compact() {
    this.#compacted = this.#revision - this.#random.below(20);
    this.#events = this.#events.filter(({ revision }) => revision > this.#compacted);
    return { compaction: rpcpb.newCompactionRequest({ revision: this.#compacted as Revision }) };
  }
}

/** Keys and v2 nodes come from linearizable reads. The rest comes from the rows that a backup would get. */
export async function stateOf(member: Member): Promise<State> {
  const range = await answer<RangeResult>((reply) => member.reads.range(keys, reply));
  const compacted = Math.max(0, member.kv.compactRevision);
  const lines = [`revision = ${member.kv.revision}`, `compacted = ${compacted}`];
  for (const kv of range.kvs.map((row) => decodeKeyValue(row))) {
    const { createRevision: created, modRevision: modified, version, lease } = kv;
    const key = { created, modified, version, lease, value: toLatin1(kv.value) };
    lines.push(`key ${toLatin1(kv.key)} = ${describeKey(key)}`);
  }
  const listing = await new Promise<V2Listing | V2Error>((resolve) =>
    member.v2.get({ path: "/1", recursive: true, quorum: true }, resolve),
  );
  for (const node of listing.kind === "listing" ? [...listing.children.values()].flat() : []) {
    lines.push(`v2 ${node.path} = ${toLatin1(node.value ?? bytes(""))}`);
  }
  return [...lines, ...(await storedLines(member, compacted))].sort();
}

async function storedLines(member: Member, compacted: number): Promise<string[]> {
  const lines: string[] = [];
  const view = await member.state.backend.view("bulk");
  try {
    for await (const rows of view.scanRev({ main: 0, sub: 0 })) {
      for (const { main, value } of rows) {
        const name = toLatin1(decodeKeyValue(value).key);
        if (main > compacted && name.startsWith("k/")) lines.push(`event ${main} = ${name}`);
      }
    }
    for (const [, row] of (await Array.fromAsync(view.scan("lease"))).flat()) {
      lines.push(`lease ${leasepb.decodeLease(row).id}`);
    }
    for (const [name, row] of (await Array.fromAsync(view.scan("authUsers"))).flat()) {
      lines.push(`user ${toLatin1(name)} = ${toLatin1(authpb.decodeUser(row).password)}`);
    }
    for (const rule of quotapb.decodeStored(view.meta.quotas ?? bytes("")).rules) {
      lines.push(`quota ${toLatin1(rule.prefix)} = ${rule.keys}`);
    }
    return lines;
  } finally {
    await view.release();
  }
}
