// What the site uses of the packages in its package.json. `npm run check` must pass without them.
// biome-ignore-all lint/style/noDefaultExport: the packages have default exports

declare module "@11ty/eleventy" {
  export interface Config {
    addGlobalData(name: string, value: unknown): void;
    addPassthroughCopy(targets: Record<string, string>): void;
  }
  export class Eleventy {
    constructor(
      input: string,
      output: string,
      options: { quietMode: boolean; config(config: Config): void },
    );
    write(): Promise<unknown>;
  }
}

declare module "pagefind" {
  type Step<T> = (options: T) => Promise<{ errors: string[] }>;
  export function createIndex(): Promise<{
    index: { addDirectory: Step<{ path: string }>; writeFiles: Step<{ outputPath: string }> };
  }>;
  export function close(): Promise<void>;
}

declare module "markdown-it" {
  export interface Token {
    type: string;
    tag: string;
    content: string;
    children: Token[] | null;
    attrGet(name: string): string | null;
    attrSet(name: string, value: string): void;
  }
  export default class MarkdownIt {
    constructor(options: { html: boolean; highlight(code: string, language: string): string });
    options: object;
    renderer: { render(tokens: Token[], options: object, env: object): string };
    use(plugin: unknown, options: object): this;
    parse(text: string, env: object): Token[];
  }
}

declare module "markdown-it-anchor" {
  const anchor: { permalink: { headerLink(): unknown } };
  export default anchor;
}

declare module "github-slugger" {
  export function slug(heading: string): string;
}

declare module "serve-static" {
  export default function serveStatic(
    folder: string,
  ): (request: object, response: object, next: () => void) => void;
}
