/**
 * The names of users and roles. etcd 3.5 and 3.6 take any bytes, so a name is a string of
 * lib/bytes/byte-text.ts. Clients get and send only UTF-8 (DESIGN.md#names-that-are-not-utf-8).
 */
import { bytesOfText } from "../../lib/bytes/byte-text.ts";
import { toLatin1 } from "../../lib/bytes/bytes.ts";

/** Sorts by bytes, which differs from JavaScript's order of strings. */
export function sortedNames(names: Iterable<string>): string[] {
  const keyed = Array.from(names, (name) => ({ name, key: toLatin1(bytesOfText(name)) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ name }) => name);
}

/**
 * The name for clients. If it is not UTF-8, each invalid byte is written like `\xfc`, and each
 * backslash as `\x5c`, so no two such names look alike.
 */
export function shownName(name: string): string {
  if (name.isWellFormed()) return name;
  return name.replace(/[\\\udc80-\udcff]/gu, (c) => `\\x${(c.charCodeAt(0) & 0xff).toString(16)}`);
}

/** Whether `shownName` may have made this text from another name. */
export const hasEscapedByte = (text: string): boolean => /\\x[89a-f][0-9a-f]/.test(text);

/** The name that a client means by `text`. If `text` itself is among the names, that is the one. */
export function meantName(text: string, names: readonly string[]): string {
  if (names.includes(text)) return text;
  return names.find((name) => shownName(name) === text) ?? text;
}
