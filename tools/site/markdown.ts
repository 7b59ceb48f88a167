// Renders Markdown with GitHub's anchors.

import { createRequire } from "node:module";
import { slug } from "github-slugger";
import MarkdownIt, { type Token } from "markdown-it";
import anchor from "markdown-it-anchor";

export interface Rendered {
  readonly html: string;
  readonly headings: readonly { tag: string; id: string; text: string }[];
}

/** An import would add the package's DOM types to the type check of all sources. */
const highlighter: {
  getLanguage(name: string): object | undefined;
  highlight(code: string, options: { language: string }): { value: string };
} = createRequire(import.meta.url)("highlight.js");

const markdown = new MarkdownIt({
  html: true,
  highlight: (code, language) =>
    highlighter.getLanguage(language) ? highlighter.highlight(code, { language }).value : "",
}).use(anchor, { slugify: slug, tabIndex: false, permalink: anchor.permalink.headerLink() });

/** Anything else in angle brackets is a placeholder, such as <name>. */
const markup = /^\s*<(!--|\/?(a|br|details|summary|sub|sup)[\s/>])/;

const textOf = (inline: Token | undefined): string =>
  (inline?.children ?? [])
    .filter(({ type }) => type !== "html_inline")
    .map(({ content }) => content)
    .join("");

/** `relink` gives the new address of each link and image. */
export function render(text: string, relink: (address: string) => string): Rendered {
  const tokens = markdown.parse(text, {});
  for (const token of tokens.flatMap((it) => it.children ?? [it])) {
    if (token.type.startsWith("html_") && !markup.test(token.content)) token.type = "text";
    for (const name of ["href", "src"]) {
      const address = token.attrGet(name);
      if (address !== null) token.attrSet(name, relink(address));
    }
  }
  const headings = tokens.flatMap((token, i) =>
    token.type === "heading_open"
      ? [{ tag: token.tag, id: token.attrGet("id") ?? "", text: textOf(tokens[i + 1]) }]
      : [],
  );
  return { html: markdown.renderer.render(tokens, markdown.options, {}), headings };
}
