import { cpSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "../checkout.ts";
import { execute } from "../commands.ts";

/** Quoin as it is installed: the launchers of bin/ before the image's bundle (`npm run bundle`). */
export async function packageQuoin(folder: string, checkout = root): Promise<string> {
  const bundled = await execute([
    "npm",
    `--prefix=${checkout}`,
    "run",
    "-s",
    "bundle",
    "--",
    `--outdir=${folder}/dist/bin`,
  ]);
  if (bundled.code !== 0) throw new Error(`npm run bundle failed:\n${bundled.output}`);
  cpSync(join(checkout, "bin"), join(folder, "bin"), { recursive: true });
  cpSync(join(checkout, "package.json"), join(folder, "package.json"));
  symlinkSync(join(checkout, "node_modules"), join(folder, "node_modules"));
  return join(folder, "bin");
}
