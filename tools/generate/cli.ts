// `npm run generate`: writes what is made from crds/ and the sources.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generatedFiles } from "./generated.ts";
import { root } from "./read-crds.ts";

for (const [path, text] of Object.entries(generatedFiles())) {
  writeFileSync(join(root, path), text);
  console.log(path);
}
