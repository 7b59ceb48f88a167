// Writes the tarball of one architecture in the layout of etcd's releases, and its SBOM.

import {
  cpSync,
  createReadStream,
  createWriteStream,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { root } from "../../rigs/checkout.ts";
import type { Architecture } from "../../rigs/machine/architectures.ts";
import { run } from "./commands.ts";
import type { Image } from "./image.ts";
import { formatSbom, tarballComponents } from "./sbom.ts";
import { buildPrograms } from "./single-file/build.ts";

/** The name of the tarball's folder, and of its files without their extensions. */
export const tarballName = (version: string, { name }: Architecture): string =>
  `quoin-v${version}-linux-${name}`;

/** They start the quoin beside them. They are no links, because krew refuses a tarball that has one. */
const scripts = ["kubectl-quoin", "kubectl_complete-quoin"];

/** For the embedded C and C++ libraries. GCC's notice covers libatomic too. */
const debianNotices = [
  "doc/libc6/copyright",
  "doc/gcc-*-base/copyright",
  "common-licenses/LGPL-2.1",
  "common-licenses/GPL-3",
];

export async function writeTarball(
  version: string,
  image: Image,
  sources: string,
  work: string,
  out: string,
): Promise<void> {
  const name = tarballName(version, image.architecture);
  const folder = join(work, name);
  mkdirSync(folder);
  const contents = await buildPrograms(sources, image, folder);
  for (const script of scripts) cpSync(join(root, "bin", script), join(folder, script));
  addDocuments(image, folder);

  const tar = `${folder}.tar`;
  const modes = ["--owner=0", "--group=0", "--mode=u+w,go=rX"];
  await run(["tar", "-cf", tar, "--sort=name", "--dereference", ...modes, name], work);
  await pipeline(
    createReadStream(tar, { highWaterMark: 1 << 20 }),
    createGzip({ chunkSize: 1 << 20 }),
    createWriteStream(join(out, `${name}.tar.gz`)),
  );
  for (const path of [tar, folder]) rmSync(path, { recursive: true });

  const sbom = formatSbom(
    { type: "application", name, version },
    tarballComponents(image, contents),
  );
  writeFileSync(join(out, `${name}.cdx.json`), sbom);
}

function addDocuments({ files }: Image, folder: string): void {
  const copy = (from: string, to: string) => cpSync(from, join(folder, to), { recursive: true });
  for (const page of ["README.md", "CHANGELOG.md", "SECURITY.md"]) {
    const text = readFileSync(join(root, page), "utf8");
    writeFileSync(join(folder, page), text.replaceAll("](docs/", "](Documentation/"));
  }
  copy(join(root, "docs"), "Documentation");
  copy(join(root, "LICENSE"), "LICENSE");
  copy(join(files, "quoin/licenses"), "licenses/npm");
  copy(join(files, "usr/local/share/licenses/node"), "licenses/node");
  const share = join(files, "usr/share");
  for (const pattern of debianNotices) {
    const found = globSync(pattern, { cwd: share });
    if (found.length === 0)
      throw new Error(`the image lacks /usr/share/${pattern}: use a base image that has it`);
    for (const file of found) copy(join(share, file), `licenses/debian/${file}`);
  }
}
