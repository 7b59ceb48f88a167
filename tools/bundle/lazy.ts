// Defers the loading of modules in a bundle until one of their exports is used.

import type { Plugin } from "esbuild";

const namespace = "lazy";

/**
 * The proxy is the prototype, because esbuild copies a module's own properties when it is imported.
 * Each export is then stored, so that later uses cost nothing. A listed module must export an object.
 */
const stubOf = (name: string): string => `
  module.exports = Object.create(new Proxy({}, {
    get(_, key, exports) {
      const value = require(${JSON.stringify(name)})[key];
      Object.defineProperty(exports, key, { value });
      return value;
    },
  }));`;

export const lazyModules = (filter: RegExp): Plugin => ({
  name: namespace,
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter }, ({ path, resolveDir, ...asked }) =>
      asked.namespace === namespace ? undefined : { path, namespace, pluginData: resolveDir },
    );
    onLoad({ filter: /./, namespace }, ({ path, pluginData }) => ({
      contents: stubOf(path),
      resolveDir: pluginData as string,
    }));
  },
});

/** The parser of src/trust, which is needed only for a chain that OpenSSL refuses. */
export const lazyCertificateParser: Plugin = lazyModules(/^\.\/certificate\.ts$/);

/** The decoder of src/lib/text, which is needed only for a file or for standard input. */
export const lazyTextDecoder: Plugin = lazyModules(/^@exodus\//);
