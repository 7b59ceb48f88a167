// Bundles a program with dynamic imports as if all its imports were static.
//
// esbuild wraps a dynamically imported module, and every module below it, in an initializer function.
// Such a bundle starts more slowly. Here a generated entry imports those modules statically, and each
// `import()` resolves to a stub that returns the loaded module. esbuild's own parser finds the imports.

import { resolve } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";

/** Options that replace `entryPoints: [entry]`. No `import()` may run while the modules load. */
export async function inOneScope(entry: string): Promise<Pick<BuildOptions, "stdin" | "plugins">> {
  const files = await findDynamicImports(entry);
  const contents = [
    'import { modules } from "one-scope:table";',
    ...files.map(
      (file, i) => `import * as m${i} from ${JSON.stringify(file)}; modules.push(m${i});`,
    ),
    `export * from ${JSON.stringify(entry)};`,
  ].join("\n");
  return { stdin: { contents, resolveDir: import.meta.dirname }, plugins: [stubsFor(files)] };
}

async function findDynamicImports(entry: string): Promise<string[]> {
  const { metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    platform: "node",
    write: false,
    metafile: true,
  });
  const files = Object.values(metafile.inputs)
    .flatMap(({ imports }) => imports)
    .filter(({ kind, external }) => kind === "dynamic-import" && !external)
    .map(({ path }) => resolve(path));
  return [...new Set(files)];
}

const namespace = "one-scope";

const stubsFor = (files: readonly string[]): Plugin => ({
  name: namespace,
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^one-scope:table$/ }, () => ({ path: "table", namespace }));
    onResolve({ filter: /^\./ }, ({ kind, resolveDir, path }) =>
      kind === "dynamic-import"
        ? { path: String(files.indexOf(resolve(resolveDir, path))), namespace }
        : undefined,
    );
    onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents:
        path === "table"
          ? "export const modules = [];"
          : `module.exports = require("one-scope:table").modules[${path}];`,
    }));
  },
});
