/** Checks the fields of JSON objects that were read from a storage. */

type Fields = Readonly<Record<string, unknown>>;

export function parseObject(bytes: Uint8Array): Fields | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Validates a field's value. A missing field is passed as undefined. */
type Check = (value: unknown) => boolean;
export type Shape = Readonly<Record<string, Check>>;

export const is =
  (pattern: RegExp): Check =>
  (value) =>
    typeof value === "string" && value.length <= 1024 && pattern.test(value);
export const text = is(/^[^\n]+$/);
export const named = is(/^[a-z0-9.-]+\/[a-z0-9.-]+$/);
const timeText = is(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/);
export const time: Check = (value) => timeText(value) && !Number.isNaN(Date.parse(value as string));
export const upTo =
  (most: number): Check =>
  (value) =>
    Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= most;
export const count = upTo(Number.MAX_SAFE_INTEGER);
export const absentOr =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
export const objectOf =
  (shape: Shape): Check =>
  (value) =>
    isObject(value) && wrongField(value, shape) === undefined;

export function wrongField(fields: Fields, shape: Shape): string | undefined {
  return Object.keys(shape).find((name) => shape[name]?.(fields[name]) !== true);
}

export const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);

/** The fields by which a manifest, a history or a frame says for whom it is encrypted. */
export const encryptionShape: Check = absentOr(objectOf({ recipients: listOf(text) }));

/** The last time that a Date can hold. */
export const timeMsMax = 8.64e15;

export const checksum: Check = upTo(0xffff_ffff);

export const originShape: Check = absentOr(
  objectOf({
    sequence: count,
    parents: absentOr(listOf(text)),
    continues: absentOr(listOf(text)),
    firstMs: absentOr(upTo(timeMsMax)),
    seenBaseIndex: absentOr(count),
    identity: absentOr(
      objectOf({ id: text, parents: absentOr(listOf(text)), parentRevision: absentOr(count) }),
    ),
    line: absentOr(
      objectOf({
        id: text,
        since: count,
        parent: absentOr(text),
        replaces: absentOr(listOf(text)),
      }),
    ),
    places: absentOr(listOf(text)),
    site: absentOr(text),
    address: absentOr(text),
    pausesHours: absentOr(listOf(count)),
    usedRestores: absentOr(text),
    entry: absentOr(
      objectOf({
        index: count,
        term: count,
        checksum: absentOr(checksum),
        prior: absentOr(checksum),
      }),
    ),
    keys: absentOr(count),
    liveBytes: absentOr(count),
    quotaBytes: absentOr(count),
    others: absentOr(
      listOf(objectOf({ history: text, last: count, endMs: count, revision: count })),
    ),
  }),
);
