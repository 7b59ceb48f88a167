// Bundles one program and its npm packages into the one script that Node can embed.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { root } from "../../../rigs/checkout.ts";
import { lazyCertificateParser, lazyTextDecoder } from "../../bundle/lazy.ts";
import { requireKoffi } from "../../bundle/require-koffi.ts";
import { embedThread } from "../../bundle/thread.ts";

const runtime = JSON.stringify(join(import.meta.dirname, "runtime.ts"));
const selfStart = JSON.stringify(join(import.meta.dirname, "self-start.ts"));

/** For each module that searches the disk for a native addon: the addon that it would find. */
const addonsFor = (cpu: string): Record<string, string> => ({
  "rocksdb-native/binding.js": `rocksdb-native/prebuilds/linux-${cpu}/rocksdb-native.node`,
  "@node-rs/crc32/index.js": `@node-rs/crc32-linux-${cpu}-gnu/crc32.linux-${cpu}-gnu.node`,
  "@node-rs/bcrypt/binding.js": `@node-rs/bcrypt-linux-${cpu}-gnu/bcrypt.linux-${cpu}-gnu.node`,
  "@node-rs/xxhash/index.js": `@node-rs/xxhash-linux-${cpu}-gnu/xxhash.linux-${cpu}-gnu.node`,
  "koffi/index.cjs": `@koromix/koffi-linux-${cpu}/linux_${cpu}/koffi.node`,
});

/**
 * quoin.ts runs itself by a top-level await, which a script cannot have. It also keeps a code cache
 * beside its sources. If a replacement no longer matches, the build fails on the await or on import.meta.
 */
const quoinAsMain: Plugin = {
  name: "quoin as main",
  setup: ({ onLoad }) => {
    onLoad({ filter: /\/src\/bin\/quoin\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: readFileSync(path, "utf8")
        .replace(/(?<=^function cacheCompiledCode\(\): void \{).*?(?=^\})/ms, "")
        .replace(
          "process.exit(await run());",
          `require(${selfStart}).acceptNodeCommandLine(); export { run as main };`,
        ),
    }));
  },
};

export interface Bundled {
  /** The addons that the script loads, relative to node_modules. */
  readonly addons: readonly string[];
  /** The files that went into the script, relative to the checkout. */
  readonly inputs: readonly string[];
}

/** `entry` is a module that exports `main`, or quoin.ts. */
export async function bundle(entry: string, cpu: string, outfile: string): Promise<Bundled> {
  const addons: string[] = [];
  const embedAddons: Plugin = {
    name: "embed addons",
    setup: ({ onLoad }) => {
      for (const [loader, addon] of Object.entries(addonsFor(cpu))) {
        onLoad({ filter: new RegExp(`/node_modules/${loader}$`) }, () => {
          addons.push(addon);
          return { contents: `module.exports = require(${runtime}).loadAddon("${addon}");` };
        });
      }
    },
  };
  const { metafile, warnings } = await build({
    stdin: {
      contents: `import { start } from ${runtime}; import { main } from ${JSON.stringify(entry)}; start(main);`,
      resolveDir: root,
    },
    absWorkingDir: root,
    nodePaths: [join(root, "node_modules")],
    outfile,
    bundle: true,
    platform: "node",
    format: "cjs",
    keepNames: true,
    banner: { js: '"use strict";' },
    // An embedded script with a code cache cannot call import().
    supported: { "dynamic-import": false },
    plugins: [
      embedAddons,
      requireKoffi,
      embedThread,
      quoinAsMain,
      lazyCertificateParser,
      lazyTextDecoder,
    ],
    metafile: true,
    logLevel: "warning",
  });
  // esbuild warns only of our own files. The two packages that read import.meta work without it.
  const unfit = warnings.find(({ id }) => id === "empty-import-meta");
  if (unfit) throw new Error(`${unfit.location?.file} uses import.meta, which a single file lacks`);
  return { addons, inputs: Object.keys(metafile.inputs) };
}
