// Takes the place of ../../src/assembly/main.ts in quoin.js: it loads the server's own script.

import { loadServer } from "./program.ts";

export const { main } = loadServer(import.meta.dirname, require);
