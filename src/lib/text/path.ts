/** Paths with slashes. Source: Go's path.Clean. */

const unclean = /^[^/]|\/\.{0,2}(?:\/|$)/;

/** Resolves empty, `.` and `..` elements. The top is the empty string, and `..` cannot leave it. */
export function cleanPath(path: string): string {
  if (!unclean.test(path)) return path;
  const names: string[] = [];
  for (const name of path.split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return names.map((name) => `/${name}`).join("");
}
