// The table of checks in docs/production.md. The rest of that page is written by hand.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { rules } from "../../src/plugin/check/rules.ts";
import { root } from "./read-crds.ts";

export const productionPagePath = "docs/production.md";

export function productionPage(): string {
  const rows = rules.map(([name, , , passesIf]) => `| \`${name}\` | ${passesIf} |\n`);
  const table = `\n| Check | It passes if |\n| --- | --- |\n${rows.join("")}\n`;
  const page = readFileSync(join(root, productionPagePath), "utf8");
  return page.replace(/(?<=<!-- checks: begin.*-->\n)[\s\S]*(?=<!-- checks: end -->)/, () => table);
}
