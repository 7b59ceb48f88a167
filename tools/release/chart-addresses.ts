// Writes a release's addresses into a copy of a chart: its values, its metadata and its README.

import { readFileSync, writeFileSync } from "node:fs";
import { basename, join, posix } from "node:path";
import { type Document, parseDocument, stringify } from "yaml";
import type { Options } from "./options.ts";

/** A chart and an image cannot share a repository, because both use the version as their tag. */
export const chartsUrl = ({ registry }: Options): string => `oci://${registry}/charts`;

export function writeAddresses(options: Options, folder: string): void {
  const { version, repository, home } = options;
  editYaml(join(folder, "Chart.yaml"), (chart) => {
    const annotate = (key: string, value: string) =>
      chart.setIn(["annotations", `artifacthub.io/${key}`], value);
    annotate("prerelease", String(version.includes("-")));
    annotate("images", stringify([{ name: "quoin", image: `${repository}:${version}` }]));
    if (home === undefined) return;
    chart.set("home", home.url);
    chart.set("sources", [home.url]);
    annotate("links", stringify([{ name: "Manual", url: `${home.files}/docs/README.md` }]));
  });
  editReadme(options, folder);
  if (basename(folder) !== "quoin") return;
  editYaml(join(folder, "values.yaml"), (values) => {
    // The digest stays empty. As a default, it would override a user's image.tag.
    values.setIn(["image", "repository"], repository);
    if (home === undefined) return;
    values.setIn(["metrics", "prometheusRule", "runbookBaseUrl"], `${home.files}/docs/runbooks`);
  });
}

function editYaml(file: string, edit: (document: Document) => void): void {
  const document = parseDocument(readFileSync(file, "utf8"));
  edit(document);
  writeFileSync(file, document.toString());
}

/** A packaged README is read outside the checkout, where its paths lead nowhere. */
function editReadme(options: Options, folder: string): void {
  const { home, version } = options;
  const file = join(folder, "README.md");
  const text = readFileSync(file, "utf8")
    .replace(/(?<=^helm .* )charts(\/\S+)/gm, `${chartsUrl(options)}$1 --version ${version}`)
    .replace(/ \\\n +--set image\.repository=.*/, "")
    .replace(/\[([^\]]+)\]\(([^):]+)\)/g, (_, words: string, link: string) => {
      const path = posix.join("charts", basename(folder), link);
      return home ? `[${words}](${home.files}/${path})` : `${words} (\`${path}\`)`;
    });
  writeFileSync(file, text);
}
