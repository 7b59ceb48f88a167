// Writes the site with Eleventy, and its search index with Pagefind.

import { rmSync } from "node:fs";
import { join, relative } from "node:path";
import { Eleventy } from "@11ty/eleventy";
import { close, createIndex } from "pagefind";
import { collect, navigation } from "./pages.ts";

const here = relative("", import.meta.dirname);

const assets = {
  "theme/site.css": "site.css",
  "node_modules/github-markdown-css/github-markdown.css": "markdown.css",
  "node_modules/github-markdown-css/license": "markdown-licence.txt",
  "node_modules/highlight.js/styles/github.css": "code-light.css",
  "node_modules/highlight.js/styles/github-dark.css": "code-dark.css",
  "node_modules/highlight.js/LICENSE": "code-licence.txt",
};

async function writeSearchIndex(folder: string): Promise<void> {
  const { index } = await createIndex();
  const results = [
    await index.addDirectory({ path: folder }),
    await index.writeFiles({ outputPath: join(folder, "pagefind") }),
  ];
  await close();
  const errors = results.flatMap((result) => result.errors);
  if (errors.length > 0) throw new Error(`the search index failed: ${errors.join("; ")}`);
}

/** Replaces `folder` with the site of the working directory. */
export async function build(folder: string): Promise<void> {
  const { pages, pictures } = collect();
  const sections = navigation();
  // Design notes and source files would crowd the manual out of the results.
  const listed = sections.flatMap(({ links }) => links.map(({ address }) => address));
  const isSearched = (address: string): boolean =>
    address === "" || /^docs\/.*\.md\/$/.test(address) || listed.includes(address);
  rmSync(folder, { recursive: true, force: true });
  await new Eleventy(join(here, "theme"), folder, {
    quietMode: true,
    config(config) {
      config.addGlobalData("sections", sections);
      config.addGlobalData(
        "documents",
        pages.map((page) => ({ ...page, isSearched: isSearched(page.address) })),
      );
      for (const path of pictures) config.addPassthroughCopy({ [path]: path });
      for (const [path, name] of Object.entries(assets)) {
        config.addPassthroughCopy({ [join(here, path)]: `assets/${name}` });
      }
    },
  }).write();
  await writeSearchIndex(folder);
}
