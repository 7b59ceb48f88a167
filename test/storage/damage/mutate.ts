// For `node --import`: applies the mutant that DAMAGE_MUTANT names, when its file is loaded.

import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "../../../rigs/checkout.ts";
import { damageMutants } from "./mutants.ts";

const { file, find, put } = damageMutants.find(
  ({ name }) => name === process.env["DAMAGE_MUTANT"],
)!;
const target = pathToFileURL(join(root, "src", file));

registerHooks({
  load(url, context, next) {
    if (url !== target.href) return next(url, context);
    const source = readFileSync(target, "utf8").replace(find, () => put);
    return { format: "module-typescript", source, shortCircuit: true };
  },
});
