// Builds the image for each architecture with buildah, and pushes all of them under one tag.

import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { type Architecture, architectures } from "../../rigs/machine/architectures.ts";
import { run } from "./commands.ts";
import type { Options } from "./options.ts";

export interface Image {
  readonly architecture: Architecture;
  /** The id in buildah's storage. */
  readonly id: string;
  /** A folder with the image's files. */
  readonly files: string;
}

type BuildOptions = Pick<Options, "version" | "home" | "localBases">;

const imagesScript = ["bash", "e2e/cluster/images.sh"];

/** Local base images are in a separate storage, where they cannot be mistaken for the real ones. */
const buildah = (options: BuildOptions, ...args: string[]): Promise<string> =>
  run([...(options.localBases ? imagesScript : []), "buildah", ...args]);

export async function buildImage(
  options: BuildOptions,
  architecture: Architecture,
  sources: string,
  work: string,
): Promise<Image> {
  const files = join(work, `image-${architecture.name}`);
  const flags = ["--layers", ...platformFlags(architecture), `--iidfile=${files}.id`];
  if (options.localBases) {
    const base = await run([...imagesScript, "bases", architecture.name]);
    flags.push("--pull-never", "--isolation=chroot", `--build-arg=RUN_BASE=${base}`);
  } else {
    flags.push("--pull-always");
  }
  flags.push(...(await labelFlags(options)));
  await buildah(options, "bud", ...flags, ...mirrorSecrets(), sources);
  const id = readFileSync(`${files}.id`, "utf8").trim().replace("sha256:", "");
  const image = { architecture, id, files };
  await unpack(options, image);
  return image;
}

/** The labels that the Dockerfile cannot know. Sources without git have no revision. */
async function labelFlags({ version, home }: BuildOptions): Promise<string[]> {
  const commit = ["git", "describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"];
  const labels = {
    version,
    created: new Date().toISOString(),
    revision: existsSync(join(root, ".git")) && (await run(commit)),
    ...(home && { url: home.url, source: home.url, documentation: `${home.files}/docs/README.md` }),
  };
  return Object.entries(labels)
    .filter(([, value]) => value)
    .map(([key, value]) => `--label=org.opencontainers.image.${key}=${value}`);
}

/** buildah 1.28 does not define the two arguments for FROM lines by itself. */
function platformFlags(target: Architecture): string[] {
  const host = architectures.find(({ cpu }) => cpu === process.arch)!;
  return [
    `--platform=linux/${target.name}`,
    `--build-arg=TARGETPLATFORM=linux/${target.name}`,
    `--build-arg=BUILDPLATFORM=linux/${host.name}`,
  ];
}

/** The files that npm needs in the build if this machine uses a mirror or its own CA. */
function mirrorSecrets(): string[] {
  const { npm_config_userconfig: npmrc = join(homedir(), ".npmrc"), NODE_EXTRA_CA_CERTS: ca = "" } =
    process.env;
  return Object.entries({ npmrc, ca })
    .filter(([, file]) => existsSync(file))
    .map(([id, file]) => `--secret=id=${id},src=${file}`);
}

async function unpack(options: BuildOptions, { id, files, architecture }: Image): Promise<void> {
  const blobs = `${files}.blobs`;
  await buildah(options, "push", "--disable-compression", id, `dir:${blobs}`);
  const pathOf = ({ digest }: { digest: string }) => join(blobs, digest.replace("sha256:", ""));
  const { config, layers } = JSON.parse(readFileSync(join(blobs, "manifest.json"), "utf8"));
  const built = JSON.parse(readFileSync(pathOf(config), "utf8")).architecture;
  if (built !== architecture.name) {
    throw new Error(`buildah made an image for ${built} instead of ${architecture.name}`);
  }
  mkdirSync(files);
  for (const layer of layers) {
    await run(["tar", "-xf", pathOf(layer), "-C", files, "--no-same-owner", "--exclude=dev/*"]);
  }
  rmSync(blobs, { recursive: true });
}

/** Returns the digest of the index that lists the images. */
export async function pushImages(
  options: Options,
  images: readonly Image[],
  work: string,
): Promise<string> {
  const index = `localhost/quoin-release:${randomUUID()}`;
  const digestFile = join(work, "digest");
  await buildah(options, "manifest", "create", index);
  try {
    for (const { id } of images) {
      await buildah(options, "manifest", "add", index, `containers-storage:${id}`);
    }
    const flags = ["--all", "--quiet", "--format=oci", `--digestfile=${digestFile}`];
    if (options.plainHttp) flags.push("--tls-verify=false");
    const target = `docker://${options.repository}:${options.version}`;
    await buildah(options, "manifest", "push", ...flags, index, target);
  } finally {
    await buildah(options, "manifest", "rm", index);
  }
  return readFileSync(digestFile, "utf8").trim();
}
