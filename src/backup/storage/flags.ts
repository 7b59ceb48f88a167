/** How a command line names a storage: by one URL, or by the flags that the operator writes. */

import { resolve } from "node:path";
import { type FlagSpec, flag } from "../../cli/index.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { slipIn, slipInUrl } from "../../lib/text/typing-slips.ts";
import { checkPath } from "../typed-path.ts";
import { option, say } from "../wording.ts";
import { isCloudHost, parseStorageUri, storageKinds, storageOf, urlForms } from "./destination.ts";
import { invalidFlags, type Variables } from "./kind.ts";

const section = "Storage (S3 reads $AWS_* and ~/.aws as the AWS CLI does)";

/** Every flag that `destinationFrom` reads. */
export const destinationSpecs: readonly FlagSpec[] = Object.values(storageKinds).flatMap((kind) =>
  Object.entries(kind.flags).map(([name, [placeholder, usage]]) =>
    flag(`--${name}=${placeholder}`, usage ?? "", {
      section,
      hidden: usage === undefined,
      ...(placeholder === "true|false" && { whenBare: "true" }),
    }),
  ),
);

export const storageFlag = flag("--storage=URL", `${urlForms} (default $QUOIN_STORAGE)`);

/** The hidden flags are those that a URL stands for. A label for reports names no storage. */
const namingFlag = (given: ReadonlyMap<string, string>): string | undefined =>
  destinationSpecs.find(({ name, hidden }) => hidden && !name.endsWith("-uri") && given.has(name))
    ?.name;

/** The given URL, or that of the variable. A storage that flags name is never replaced by the variable. */
export const storageUrlOf = (
  url: string | undefined,
  given: ReadonlyMap<string, string>,
  env: Variables,
): string | undefined => url ?? (namingFlag(given) ? undefined : env["QUOIN_STORAGE"] || undefined);

/** `given` with the flags that stand for the URL. Throws BackupError InvalidConfig. */
export function withStorageUrl(
  given: ReadonlyMap<string, string>,
  url: string | undefined,
): ReadonlyMap<string, string> {
  if (url === undefined) return given;
  const other = namingFlag(given);
  if (other !== undefined)
    throw invalidFlags(say`name the storage by a URL or by ${option(other)}, not both`);
  return new Map([...given, ...flagsOfUrl(url)]);
}

function flagsOfUrl(url: string): [string, string][] {
  // An unset variable in a script must not mean the current folder.
  if (url.trim() === "") throw invalidFlags(`the storage's URL is empty; give ${urlForms}`);
  if (isCloudHost(url.split("/", 1)[0] as string) && !url.includes(":")) {
    throw invalidFlags(
      `${quoted(url)} begins with a cloud's server; give ${urlForms}. Begin such a path with ./`,
    );
  }
  const isFileUrl = /^file:\/\/\//i.test(url);
  // A mistyped s3:/bucket must not become a folder on this machine.
  if (isFileUrl || !/^[^/]*:/.test(url)) {
    const path = isFileUrl ? url.slice("file://".length) : url;
    checkPath("the storage", path, isFileUrl ? slipInUrl : slipIn);
    return [["directory", resolve(path)]];
  }
  const parsed = parseStorageUri(url, () => undefined);
  const storage = parsed && storageOf(parsed.at(parsed.path));
  if (storage?.claim !== undefined) {
    throw invalidFlags(
      `only a pod can mount ${quoted(url)}; use kubectl quoin, or give the path of the mounted volume`,
    );
  }
  if (storage === undefined) {
    const server = /^https?:/i.test(url)
      ? say`, and the server by a flag such as ${option("s3-endpoint")}`
      : "";
    throw invalidFlags(say`${quoted(url)} is no storage; give ${urlForms}${server}`);
  }
  return storage.args.map((arg) => [
    arg.slice(2, arg.indexOf("=")),
    arg.slice(arg.indexOf("=") + 1),
  ]);
}
