// `npm run release`: builds everything, then pushes the image and the charts. See docs/releasing.md.

import { hash } from "node:crypto";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { chartsUrl } from "./chart-addresses.ts";
import { isReleased, packageCharts, pushCharts, renderInstallYaml } from "./charts.ts";
import { report, run } from "./commands.ts";
import { buildImage, type Image, pushImages } from "./image.ts";
import { krewManifest } from "./krew.ts";
import { type Options, parseOptions, usage } from "./options.ts";
import { formatSbom, imageComponents, lockedNodeVersion } from "./sbom.ts";
import { writeTarball } from "./tarball.ts";

/** Finds the common mistakes before the build spends minutes. */
async function checkPreconditions(options: Options): Promise<void> {
  // Only the same version of Node can embed a script in the image's Node.
  if (process.versions.node !== lockedNodeVersion) {
    throw new Error(
      `this is Node ${process.versions.node}, but package-lock.json has ${lockedNodeVersion}: run npm ci`,
    );
  }
  mkdirSync(options.out, { recursive: true });
  if (readdirSync(options.out).length > 0) {
    throw new Error(`${options.out} is not empty: remove it or choose another --out`);
  }
  for (const program of [
    "buildah",
    ...options.architectures.map(({ triple }) => `${triple}-gcc`),
  ]) {
    await run([program, "--version"]).catch(() => {
      throw new Error(`cannot run ${program}: docs/releasing.md lists the packages to install`);
    });
  }
  if (!options.overwrite && (await isReleased(options))) {
    throw new Error(
      `${options.registry} already has version ${options.version}: choose another version or add --overwrite`,
    );
  }
}

/** The version is written into a copy, so a release changes no file of the checkout. */
async function copySources(version: string, sources: string): Promise<void> {
  const ignored = readFileSync(join(root, ".dockerignore"), "utf8");
  const imageInputs = ignored.match(/(?<=^!).+/gm) ?? [];
  mkdirSync(sources);
  await run([
    "cp",
    "-a",
    "--parents",
    "Dockerfile",
    ".dockerignore",
    "charts",
    ...imageInputs,
    sources,
  ]);
  writeFileSync(join(sources, "src/lib/version.ts"), `export const quoinVersion = "${version}";\n`);
}

function writeImageSbom(
  { repository, version }: Options,
  image: Image,
  digest: string,
  folder: string,
): void {
  const arch = image.architecture.name;
  const purl = `pkg:oci/quoin@${encodeURIComponent(digest)}?${new URLSearchParams({ arch, repository_url: repository })}`;
  const sbom = formatSbom(
    { type: "container", name: repository, version, purl },
    imageComponents(image),
  );
  writeFileSync(join(folder, `quoin-v${version}-image-${arch}.cdx.json`), sbom);
}

const sha256 = (folder: string, file: string): string =>
  hash("sha256", readFileSync(join(folder, file)));

function writeChecksums(folder: string): void {
  const lines = readdirSync(folder).map((file) => `${sha256(folder, file)}  ${file}\n`);
  writeFileSync(join(folder, "SHA256SUMS"), lines.join(""));
}

async function release(options: Options, work: string): Promise<void> {
  const { version, repository } = options;
  // --out is filled last, so the same command can be repeated after a failure.
  const files = join(work, "files");
  const sources = join(work, "sources");
  await copySources(version, sources);
  await packageCharts(options, sources, files);
  const images: Image[] = [];
  for (const architecture of options.architectures) {
    report(`building the image for ${architecture.name}`);
    const image = await buildImage(options, architecture, sources, work);
    images.push(image);
    report(`building the tarball for ${architecture.name}`);
    await writeTarball(version, image, sources, work, files);
  }
  // krew's index needs the plugin's name as the name of the file.
  const manifest = krewManifest(options, (file) => sha256(files, file));
  writeFileSync(join(files, "quoin.yaml"), manifest);

  report(`pushing to ${options.registry}`);
  const digest = await pushImages(options, images, work);
  writeFileSync(join(files, "install.yaml"), await renderInstallYaml(options, files, digest));
  for (const image of images) writeImageSbom(options, image, digest, files);
  writeChecksums(files);
  await pushCharts(options, files);
  cpSync(files, options.out, { recursive: true });
  report("done");
  console.log(`image   ${repository}:${version}@${digest}`);
  console.log(`charts  ${chartsUrl(options)}/quoin, ${chartsUrl(options)}/etcd-cluster`);
  console.log(`files   ${options.out}`);
}

/** The folder is removed when the process exits. */
function makeWorkFolder(): string {
  const work = mkdtempSync(join(tmpdir(), "quoin-release-"));
  process.on("exit", () => rmSync(work, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }
  return work;
}

const args = process.argv.slice(2);
if (args.length === 0 || args.includes("--help") || args.includes("-h")) {
  process.stdout.write(usage);
  process.exit(args.length === 0 ? 1 : 0);
}
try {
  // npm runs scripts in the checkout. INIT_CWD is the folder where the user typed the command.
  const options = parseOptions(args, process.env["INIT_CWD"] ?? process.cwd());
  await checkPreconditions(options);
  await release(options, makeWorkFolder());
} catch (error) {
  console.error(`release: ${(error as Error).message}`);
  process.exit(1);
}
