// Draws writes, and encodes them in the many ways that protobuf allows.

import { seededRandom } from "../../../rigs/random.ts";
import { bytesOfText } from "../../../src/lib/bytes/byte-text.ts";
import type { Random } from "../../../src/ports/index.ts";
import { varint } from "../edges/raw.ts";

/** A string has any bytes (lib/bytes/byte-text.ts). */
export type Value = bigint | string | Field[];
export type Field = readonly [number: number, value: Value];

/** Draws a message's fields, with those that have their default value. */
type Shape = () => Field[];

const Wire = { varint: 0, fixed64: 1, bytes: 2, groupStart: 3, groupEnd: 4, fixed32: 5 } as const;

const oddities = [
  "explicit default",
  "repeated field",
  "unknown field",
  "wrong wire type",
  "overlong varint",
  "order",
] as const;
type Oddity = (typeof oddities)[number];

/** The role that drawn requests grant permissions to. */
export const role = "drawn";

export const largest = 2n ** 63n - 1n;
/** The enum value -1, in five bytes and in ten. */
export const negativeEnums = [2n ** 32n - 1n, -1n];

export class Requests {
  readonly #random: Random;
  /** Those of the current request. With all at once, one would hide the effect of another. */
  #oddities: Oddity[] = [];

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  next(): { method: string; bytes: Buffer } {
    this.#oddities = oddities.filter(() => this.#oneIn(4));
    const ofKeys: [string, Shape][] = [
      ["KV/Put", this.#put],
      ["KV/Put", this.#put],
      ["KV/DeleteRange", this.#deleteRange],
      ["KV/Txn", () => this.#txn(0)],
      ["KV/Txn", () => this.#txn(2)],
    ];
    const others: [string, Shape][] = [
      ["Lease/LeaseGrant", () => numbered(9000n, this.#lease())],
      ["Lease/LeaseRevoke", () => numbered(this.#lease())],
      ["Auth/RoleGrantPermission", () => numbered(role, this.#message(this.#permission))],
      ["Auth/RoleRevokePermission", () => numbered(role, this.#key(), "")],
    ];
    const [method, shape] = this.#pick(this.#oneIn(6) ? others : ofKeys);
    return { method, bytes: this.#encode(this.#message(shape)) };
  }

  /** Encodes these fields with one of the oddities that every release of etcd accepts, or with none. */
  encode(fields: Field[]): Buffer {
    this.#oddities = [
      this.#pick(["unknown field", "overlong varint", "explicit default"] as const),
    ];
    return this.#encode(this.#message(() => fields));
  }

  readonly #key = (): string => `k${this.#random.below(10)}`;
  readonly #rangeEnd = (): string => (this.#oneIn(5) ? this.#pick(["k5", "l", "\0"]) : "");
  readonly #value = (): string => this.#pick(["", "a", "b", "long".repeat(40)]);
  readonly #lease = (): bigint => this.#pick([1n, largest]);
  readonly #counter = (): bigint => this.#pick([0n, 0n, 1n, 2n, -1n, largest]);
  readonly #flag = (): bigint => this.#pick([0n, 0n, 0n, 1n, 2n]);
  readonly #enum = (count: number): bigint => BigInt(this.#random.below(count));

  readonly #put: Shape = () => {
    const lease = this.#oneIn(8) ? this.#lease() : 0n;
    return numbered(this.#key(), this.#value(), lease, this.#flag(), 0n, 0n);
  };

  readonly #deleteRange: Shape = () => numbered(this.#key(), this.#rangeEnd(), this.#flag());

  /** It reads the current revision, because older members dispute the others in any encoding. */
  readonly #range: Shape = () =>
    numbered(this.#key(), this.#rangeEnd(), this.#enum(3), 0n, this.#enum(3), this.#enum(5));

  /** It has no range, because etcd's unstable sort decides between permissions with the same first key. */
  readonly #permission: Shape = () => numbered(this.#enum(3), this.#key(), "");

  readonly #compare: Shape = () => {
    const result = this.#oneIn(8) ? this.#pick(negativeEnums) : this.#enum(4);
    const target = this.#enum(5);
    const operand: Field = [4 + Number(target), target === 3n ? this.#value() : this.#counter()];
    return [...numbered(result, target, this.#key()), operand, [64, this.#rangeEnd()]];
  };

  #txn(depth: number): Field[] {
    const operations = [this.#range, this.#put, this.#deleteRange];
    if (depth > 0) operations.push(() => this.#txn(depth - 1));
    const operation: Shape = () => {
      const shape = this.#pick(operations);
      return [[1 + operations.indexOf(shape), this.#message(shape)]];
    };
    return [this.#compare, operation, operation].flatMap((shape, index) =>
      Array.from({ length: this.#random.below(3) }, (): Field => [index + 1, this.#message(shape)]),
    );
  }

  /** In a oneof, a repetition is either a rival field or a second part of the same message. */
  #message(shape: Shape): Field[] {
    const repeated = this.#has("repeated field") ? shape().filter(() => this.#oneIn(2)) : [];
    return [...shape(), ...repeated].filter(
      ([, value]) => (value !== 0n && value !== "") || this.#has("explicit default"),
    );
  }

  #encode(fields: Field[]): Buffer {
    const parts: Buffer[] = [];
    const add = (part: Buffer): void => {
      const at = this.#has("order") ? this.#random.below(parts.length + 1) : parts.length;
      parts.splice(at, 0, part);
    };
    for (const [number, value] of fields) {
      add(this.#field(number, value));
      if (!this.#has("wrong wire type")) continue;
      add(this.#strayField(number, typeof value === "bigint" ? "x" : 1n));
    }
    if (this.#has("unknown field")) {
      add(this.#strayField(this.#pick([15, 100, 2 ** 29 - 1]), this.#pick(["x", 1n])));
    }
    return Buffer.concat(parts);
  }

  #field(number: number, value: Value): Buffer {
    if (typeof value === "bigint") {
      return Buffer.concat([this.#tag(number, Wire.varint), this.#varint(value, 10)]);
    }
    const content = typeof value === "string" ? bytesOfText(value) : this.#encode(value);
    const length = this.#varint(BigInt(content.length), 5);
    return Buffer.concat([this.#tag(number, Wire.bytes), length, content]);
  }

  /** A field with this value, or with a wire type that etcd's messages never use. */
  #strayField(number: number, value: Value): Buffer {
    const field = this.#field(number, value);
    const forms = [
      [field],
      [this.#tag(number, Wire.fixed32), Buffer.alloc(4, 1)],
      [this.#tag(number, Wire.fixed64), Buffer.alloc(8, 1)],
      [this.#tag(number, Wire.groupStart), field, this.#tag(number, Wire.groupEnd)],
    ];
    return Buffer.concat(this.#pick(forms));
  }

  #tag(number: number, wire: number): Buffer {
    return this.#varint(BigInt(number * 8 + wire), 5);
  }

  #varint(value: bigint, bytesMax: number): Buffer {
    let bytes = varint(value);
    while (bytes.length < bytesMax && this.#has("overlong varint")) {
      bytes = Buffer.of(...bytes.map((byte) => byte | 0x80), 0);
    }
    return bytes;
  }

  #has(oddity: Oddity): boolean {
    return this.#oddities.includes(oddity) && this.#oneIn(2);
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }
}

/** Fields with the numbers 1, 2, 3 and so on. */
export const numbered = (...values: Value[]): Field[] =>
  values.map((value, index) => [index + 1, value]);
