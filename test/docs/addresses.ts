// Looks up a file of the checkout, and a heading in it.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";

export const read = (file: string): string => readFileSync(join(root, file), "utf8");
const exists = (file: string): boolean => existsSync(join(root, file));

export const withoutCodeBlocks = (page: string): string => page.replace(/^ *```.*?^ *```/gms, "");

/** The anchors that GitHub gives to a page's headings, and its explicit anchors. */
export function anchorsOf(page: string): string[] {
  const anchors: string[] = [];
  for (const [, heading = ""] of withoutCodeBlocks(page).matchAll(/^#+ +(.*)$/gm)) {
    const words = heading
      .replace(/\]\([^)]*\)/g, "")
      .trim()
      .toLowerCase();
    const slug = words.replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
    let anchor = slug;
    for (let n = 1; anchors.includes(anchor); n++) anchor = `${slug}-${n}`;
    anchors.push(anchor);
  }
  return [...anchors, ...(page.match(/(?<=<a (?:id|name)=")[^"]+/g) ?? [])];
}

/** `target` is a path from the root, optionally with `#heading`. */
export function resolves(target: string): boolean {
  const [file = "", anchor] = target.split("#");
  if (!exists(file)) return false;
  return anchor === undefined || !file.endsWith(".md") || anchorsOf(read(file)).includes(anchor);
}
