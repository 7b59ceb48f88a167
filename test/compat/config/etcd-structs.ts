// Lists the keys of etcd's configuration file, from the structs in the source that e2e/tools builds.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

export interface FileKey {
  readonly path: readonly string[];
  /** As in the source, such as `[]string`. */
  readonly goType: string;
}

/** `tool` is a folder of e2e/tools. Structs from outside etcd, such as url.URL, count as one key. */
export function fileKeysOf(tool: string): FileKey[] {
  const folders = packageFolders(tool);

  /** The lines of a struct's fields. Undefined for any other type. */
  const fieldsOf = (goPackage: string, name: string): string[] | undefined => {
    if (!/^\w+$/.test(name)) return undefined;
    const files = (folders.get(goPackage) ?? []).flatMap((folder) => globSync(`${folder}/*.go`));
    const source = files.map((file) => readFileSync(file, "utf8")).join("\n");
    const body = new RegExp(`^type ${name} struct \\{$(.*?)^\\}`, "ms").exec(source);
    const lines = body?.[1]?.split("\n").map((line) => line.replace(/\/\/.*/, "").trim());
    return lines?.filter((line) => line !== "");
  };

  const keysOf = (home: string, goType: string, path: readonly string[]): FileKey[] => {
    const [name = "", goPackage = home] = goType.replace(/^\*/, "").split(".").reverse();
    const fields = fieldsOf(goPackage, name);
    if (fields === undefined) return path.length === 0 ? [] : [{ path, goType }];
    return fields.flatMap((line) => {
      const field = /^(?:(\w+(?:, \w+)*) +)?([^` ][^`]*?) *(?:`json:"([^",]*).*`)?$/.exec(line);
      assert.ok(field, `cannot read the field ${line}`);
      const [, names, type = "", tag] = field;
      if (tag === "-") return [];
      // The fields of an embedded struct without a tag are those of its parent.
      if (names === undefined) return keysOf(goPackage, type, tag ? [...path, tag] : path);
      const exported = names.split(", ").filter((it) => /^[A-Z]/.test(it));
      return exported.flatMap((it) => keysOf(goPackage, type, [...path, tag || it]));
    });
  };

  // Up to 3.5, etcd reads the file a second time, for the v2 proxy.
  return [...keysOf("embed", "configYAML", []), ...keysOf("etcdmain", "configProxy", [])];
}

/** The folders of etcd's packages, by package name. */
function packageFolders(tool: string): Map<string, string[]> {
  const cwd = join(import.meta.dirname, "../../../e2e/tools", tool);
  const args = ["list", "-deps", "-f", "{{.ImportPath}} {{.Name}} {{.Dir}}", "tool"];
  const listing = execFileSync("go", args, { cwd, encoding: "utf8" });
  const folders = new Map<string, string[]>();
  for (const [, name = "", folder = ""] of listing.matchAll(
    /^go\.etcd\.io\/etcd\S* (\w+) (.+)/gm,
  )) {
    folders.set(name, [...(folders.get(name) ?? []), folder]);
  }
  return folders;
}
