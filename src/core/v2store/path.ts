/** Paths of the v2 tree; types.ts defines their form. */
import { v2Error } from "./errors.ts";

/** The root of the keys that clients see under /v2/keys. */
export const keysRoot = "/keys";
/** The root of v2's users and roles, which /v2/keys cannot reach. */
export const authRoot = "/auth";

/** A write stores every missing parent under its full path, so these two limits bound its size. */
const pathDepthMax = 256;
const pathBytesMax = 16 << 10;

/** The answer to a request whose path exceeds a limit. */
export const keyTooLong = v2Error(
  "InvalidField",
  `a key may have at most ${pathDepthMax} levels and ${pathBytesMax} bytes`,
);

/** Whether a path, less its root, exceeds a limit. */
export function isTooLong(path: string): boolean {
  if (path.length <= pathDepthMax) return false;
  const key = withoutRoot(path);
  return key.length > pathBytesMax || key.split("/").length - 1 > pathDepthMax;
}

export const isRoot = (path: string): boolean => path[0] === "/" && path.indexOf("/", 1) < 0;

/** The empty string for a root. */
export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));

/** The path as clients see it. */
export const withoutRoot = (path: string): string =>
  isRoot(path) ? "" : path.slice(path.indexOf("/", 1));

export const isBelow = (path: string, directory: string): boolean =>
  path[directory.length] === "/" && path.startsWith(directory);

/** Whether a name between `directory` and the end of `path` begins with an underscore. */
export const isHiddenFrom = (path: string, directory: string): boolean =>
  path.includes("/_", directory.length);
