// Packages and pushes the Helm charts, and renders install.yaml from the operator's chart.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { root } from "../../rigs/checkout.ts";
import { chartsUrl, writeAddresses } from "./chart-addresses.ts";
import { run } from "./commands.ts";
import type { Options } from "./options.ts";

/** In the order of pushing. The operator's chart is last, so it marks a complete release. */
const charts = ["etcd-cluster", "quoin"];

async function helm(...args: string[]): Promise<string> {
  const program =
    process.env["HELM"] ?? join(await run(["bash", "e2e/tools/build.sh", "helm"]), "helm");
  return run([program, ...args]);
}

const transport = ({ plainHttp }: Options): string => `--plain-http=${plainHttp}`;

/** Whether the registry has this version. Throws if the registry cannot be reached or needs a login. */
export async function isReleased(options: Options): Promise<boolean> {
  try {
    await helm(
      "show",
      "chart",
      `${chartsUrl(options)}/quoin`,
      `--version=${options.version}`,
      transport(options),
    );
    return true;
  } catch (error) {
    // A registry may also deny access to a repository that does not exist yet.
    if (/: not found$|status code 40[34]/m.test((error as Error).message)) return false;
    throw error;
  }
}

/** Writes NAME-VERSION.tgz for each chart into `folder`. */
export async function packageCharts(
  options: Options,
  sources: string,
  folder: string,
): Promise<void> {
  const { version } = options;
  const paths = charts.map((name) => join(sources, "charts", name));
  for (const path of paths) writeAddresses(options, path);
  await helm(
    "package",
    ...paths,
    `--version=${version}`,
    `--app-version=${version}`,
    `--destination=${folder}`,
  );
}

export async function pushCharts(options: Options, folder: string): Promise<void> {
  for (const name of charts) {
    await helm(
      "push",
      join(folder, `${name}-${options.version}.tgz`),
      chartsUrl(options),
      transport(options),
    );
  }
}

/** The same objects as manifests/install.yaml, with the released version and image. */
export async function renderInstallYaml(
  { version }: Options,
  folder: string,
  digest: string,
): Promise<string> {
  const namespace = parse(readFileSync(join(root, "manifests/namespace.yaml"), "utf8"));
  const flags = [
    `--namespace=${namespace.metadata.name}`,
    `--set=image.digest=${digest}`,
    "--skip-tests",
  ];
  const objects = await helm("template", "quoin", join(folder, `quoin-${version}.tgz`), ...flags);
  const helmLabels = /^ *(helm\.sh\/chart: .*|app\.kubernetes\.io\/managed-by: Helm)\n/gm;
  const heading = `# Quoin ${version}. Install it with: kubectl apply --server-side -f install.yaml`;
  return `${heading}\n${stringify(namespace)}${objects.replace(helmLabels, "")}\n`;
}
