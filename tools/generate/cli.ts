// `npm run generate`: writes what is made from crds/ and the sources.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generatedFiles } from "./generated.ts";
import { root } from "./read-crds.ts";

for (const [path, text] of Object.entries(generatedFiles())) {
  const file = join(root, path);
  // A newer package-lock.json makes the next test run install all packages again.
  if (existsSync(file) && readFileSync(file, "utf8") === text) continue;
  writeFileSync(file, text);
  console.log(path);
}
