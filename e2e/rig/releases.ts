// Runs an earlier release with its own definitions, operator and image.

import assert from "node:assert/strict";
import { execute } from "./commands.ts";
import { loadImage } from "./nodes.ts";
import { installOperator } from "./operator.ts";

/**
 * Gives the commit's image to the nodes, and resolves to its reference. A missing image is built here,
 * which is slow on a busy cluster. List a test's commits in tools/test-runner/e2e-files.ts.
 */
export async function loadRelease(commit: string): Promise<string> {
  const built = await execute(["bash", "e2e/cluster/images.sh", "commit", commit]);
  const [archive = "", reference = ""] = built.split("\n");
  await loadImage(archive);
  return reference;
}

/** The value of spec.image for an image's reference. */
export function imageSpecOf(reference: string): { repository: string; tag: string } {
  const colon = reference.lastIndexOf(":");
  return { repository: reference.slice(0, colon), tag: reference.slice(colon + 1) };
}

/** The operator serves only `namespace`, which may be a list with commas. */
export async function installRelease(
  commit: string,
  image: string,
  namespace: string,
): Promise<void> {
  const manifest = (await execute(["git", "show", `${commit}:manifests/install.yaml`]))
    .replaceAll("quoin:dev", image)
    .replace(/^( +- )--leader-elect$/m, `$&\n$1--watch-namespaces=${namespace}`);
  assert.ok(manifest.includes(`--watch-namespaces=${namespace}`));
  // Helm owns the definitions too, once its test has run.
  await installOperator(manifest, "--force-conflicts");
}
