// tarball-cli.ts FOLDER: builds only this machine's tarball of the working tree, for tests that install
// it. It needs root for the local base images, and no registry.

import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { root } from "../../rigs/checkout.ts";
import { architectures } from "../../rigs/machine/architectures.ts";
import { quoinVersion } from "../../src/lib/version.ts";
import { buildImage } from "./image.ts";
import { writeTarball } from "./tarball.ts";

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("name a folder for the tarball");
const architecture = architectures.find(({ cpu }) => cpu === process.arch)!;
using work = mkdtempDisposableSync(join(tmpdir(), "quoin-tarball-"));
const options = { version: quoinVersion, home: undefined, localBases: true };
const image = await buildImage(options, architecture, root, work.path);
await writeTarball(quoinVersion, image, root, work.path, resolve(folder));
