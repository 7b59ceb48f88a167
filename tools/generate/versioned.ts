// The files that repeat Quoin's version, which src/lib/version.ts states.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { quoinVersion } from "../../src/lib/version.ts";
import { root } from "./read-crds.ts";

const paths = [
  "Dockerfile",
  "package.json",
  "package-lock.json",
  "packages/client/package.json",
  "packages/client/README.md",
  "charts/quoin/Chart.yaml",
  "charts/etcd-cluster/Chart.yaml",
  "manifests/examples/production.yaml",
  "README.md",
  "docs/install.md",
  "docs/platforms.md",
  "docs/quickstart.md",
  "docs/systemd.md",
];

const mention =
  /(?<="name": "@?quoin[^"]*",\s+"version": "|[vV]ersion: |TAG=|image\.version=|quoin[:-]v?|quoin-client-)\d+\.\d+\.\d+/g;

export function versionedFiles(): Record<string, string> {
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  return Object.fromEntries(paths.map((path) => [path, read(path).replace(mention, quoinVersion)]));
}
