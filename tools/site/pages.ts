// Collects the site's pages: the manual, and each file or folder that a page links to.
// Paths are relative to the working directory.

import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, extname, join, relative } from "node:path";
import { type Rendered, render } from "./markdown.ts";

export interface Page extends Rendered {
  readonly path: string;
  readonly address: string;
  /** The way from the page to the top of the site. Links are relative, so any sub-path works. */
  readonly top: string;
}

interface Section {
  readonly title: string;
  readonly links: readonly { text: string; address: string }[];
}

const index = "docs/README.md";
const isPicture = (path: string): boolean => /\.(svg|png|jpg|gif)$/.test(path);

/** A page is a folder with its file's name. So the addresses in alerts, which end in .md, work on the site. */
function addressOf(path: string): string {
  if (path === "README.md") return "";
  return isPicture(path) ? path : `${path}/`;
}

/** Splits a relative link in the file `from` into a path and its `#anchor`. */
function resolve(from: string, link: string): [path: string, anchor: string] {
  const [file = "", anchor = ""] = link.split(/(?=#)/);
  return [join(dirname(from), decodeURI(file), "."), anchor];
}

function markdownOf(path: string): string {
  const heading = `# \`${path}\`\n\n`;
  if (statSync(path).isDirectory()) {
    const names = readdirSync(path).filter((name) => name !== "node_modules");
    const folder = relative(dirname(path), path);
    return heading + names.map((name) => `- [\`${name}\`](<${folder}/${name}>)\n`).join("");
  }
  const text = readFileSync(path, "utf8");
  const fence = "`".repeat(10);
  return path.endsWith(".md")
    ? text
    : `${heading}${fence}${extname(path).slice(1)}\n${text.trimEnd()}\n${fence}`;
}

export function collect(): { pages: Page[]; pictures: string[] } {
  const paths = new Set(["README.md", ...globSync("docs/**/*.md").sort()]);
  const pages: Page[] = [];
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    if (isPicture(path)) continue;
    const address = addressOf(path);
    const top = `${relative(address, "") || "."}/`;
    const rendered = render(markdownOf(path), (link) => {
      if (/^(#|[a-z]+:)/.test(link)) return link;
      const [target, anchor] = resolve(path, link);
      if (existsSync(target) && !target.startsWith("..")) paths.add(target);
      return top + encodeURI(addressOf(target)) + anchor;
    });
    pages.push({ path, address, top, ...rendered });
  }
  return { pages, pictures: [...paths].filter(isPicture) };
}

/** The sections of the manual's index, each with the links that begin the rows of its tables. */
export function navigation(): Section[] {
  const [, ...sections] = readFileSync(index, "utf8").split(/^## /m);
  return sections.map((section) => ({
    title: section.slice(0, section.indexOf("\n")),
    links: [...section.matchAll(/^\| *\[(.+?)\]\((.+?)\)/gm)].map(([, text = "", link = ""]) => {
      const [path, anchor] = resolve(index, link);
      return { text: text.replaceAll("`", ""), address: addressOf(path) + anchor };
    }),
  }));
}
