// Lets a bundle that is one script load koffi.

import type { Plugin } from "esbuild";

/** src/assembly/koffi.ts uses import.meta, which a script lacks, and esbuild does not follow its require. */
export const requireKoffi: Plugin = {
  name: "require koffi",
  setup: ({ onLoad }) => {
    onLoad({ filter: /\/src\/assembly\/koffi\.ts$/ }, () => ({
      contents: 'export const loadKoffi = () => require("koffi");',
    }));
  },
};
