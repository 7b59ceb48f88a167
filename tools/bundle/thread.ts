// Puts the client thread's program into a bundle as text, because a single-file program has no files.

import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { lazyCertificateParser } from "./lazy.ts";

export const embedThread: Plugin = {
  name: "embed the client thread",
  setup: ({ onLoad, initialOptions }) => {
    onLoad({ filter: /\/src\/assembly\/threads\/start\.ts$/ }, async ({ path }) => {
      const { outputFiles } = await build({
        entryPoints: [join(path, "../main.ts")],
        nodePaths: initialOptions.nodePaths ?? [],
        bundle: true,
        platform: "node",
        format: "cjs",
        // The thread never makes a certificate.
        external: ["../pki/index.ts"],
        plugins: [lazyCertificateParser],
        minifySyntax: true,
        minifyWhitespace: true,
        lineLimit: 200,
        legalComments: "none",
        banner: { js: '"use strict";' },
        write: false,
        logLevel: "warning",
      });
      const program = JSON.stringify(outputFiles[0]?.text);
      return {
        contents: `export const startWorker = (options) =>
          new (process.getBuiltinModule("node:worker_threads").Worker)(${program}, { ...options, eval: true });`,
      };
    });
  },
};
