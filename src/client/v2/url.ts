/** Paths and forms. Strings may hold any bytes, as lib/bytes/byte-text.ts describes. */
import { posix } from "node:path";
import { bytesOfText } from "../../lib/bytes/byte-text.ts";

/** A field that is undefined is not sent. */
export type Fields = Readonly<Record<string, string | number | bigint | boolean | undefined>>;

/** An absolute path without `.`, `..` and `//`. A trailing slash stays. */
export const canonicalPath = (path: string): string => posix.normalize(`/${path}`);

const percentEncode = (text: string, unsafe: RegExp): string =>
  bytesOfText(text)
    .toString("latin1")
    .replace(unsafe, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`);

export const encodePath = (path: string): string => percentEncode(path, /[^\w.~$&+,/:;=@-]/g);

/** application/x-www-form-urlencoded, sorted by name. */
export const encodeFields = (fields: Fields): string =>
  Object.keys(fields)
    .filter((name) => fields[name] !== undefined)
    .sort()
    .map((name) => `${name}=${percentEncode(String(fields[name]), /[^\w.~ -]/g)}`)
    .join("&")
    .replaceAll(" ", "+");
