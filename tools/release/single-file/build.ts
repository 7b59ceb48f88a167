// Builds etcd, etcdctl, etcdutl and quoin as single files. Node, the addons and the libraries come
// from the image, so the tarball and the image run the same native code.

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Architecture } from "../../../rigs/machine/architectures.ts";
import { run } from "../commands.ts";
import type { Image } from "../image.ts";
import { bundle } from "./bundle.ts";

/** bin/quoin gives the reason for this flag. */
const smallYoungHeap = "--max-semi-space-size=4";
const programs = [
  { name: "etcd", entry: "src/bin/etcd.ts", nodeFlags: [] },
  { name: "etcdctl", entry: "src/bin/etcdctl.ts", nodeFlags: [smallYoungHeap] },
  { name: "etcdutl", entry: "src/bin/etcdutl.ts", nodeFlags: [smallYoungHeap] },
  // The launcher chooses its heap by the command.
  { name: "quoin", entry: "src/bin/quoin.ts", nodeFlags: [] },
];

/** The shared libraries that Node and the addons need, by Debian package. */
export const libraries = {
  libc6: ["libc.so.6", "libm.so.6", "libdl.so.2", "libpthread.so.0", "librt.so.1"],
  "libgcc-s1": ["libgcc_s.so.1"],
  "libstdc++6": ["libstdc++.so.6"],
  libatomic1: ["libatomic.so.1"],
};

/** The launcher maps parts from the file, so they start at multiples of the largest page size. */
const pageBytesMax = 65_536;

/** Writes the programs into `folder`. Returns the files in them, relative to the checkout. */
export async function buildPrograms(
  sources: string,
  image: Image,
  folder: string,
): Promise<string[]> {
  const { architecture } = image;
  const work = `${folder}.work`;
  mkdirSync(work);
  const shared = [architecture.linker, ...Object.values(libraries).flat()].map((name) =>
    findLibrary(image, name),
  );
  const builds = programs.map(async ({ name, entry, nodeFlags }) => {
    const { addons, inputs } = await bundle(
      join(sources, entry),
      architecture.cpu,
      join(work, `${name}.cjs`),
    );
    const config = {
      main: `${name}.cjs`,
      executable: join(image.files, "usr/local/bin/node"),
      output: name,
      assets: Object.fromEntries(
        addons.map((addon) => [addon, join(image.files, "quoin/node_modules", addon)]),
      ),
      execArgv: nodeFlags,
      disableExperimentalSEAWarning: true,
      // V8's compiled code is valid only for the architecture that produced it.
      useCodeCache: architecture.cpu === process.arch,
    };
    writeFileSync(join(work, `${name}.json`), JSON.stringify(config));
    await run([process.execPath, `--build-sea=${name}.json`], work);
    const program = join(folder, name);
    const launcher = join(import.meta.dirname, "launcher.c");
    const flags = ["-O2", "-Wall", "-static-pie", "-s", `-DPROGRAM="${name}"`];
    await run([`${architecture.triple}-gcc`, ...flags, "-o", program, launcher]);
    appendParts(program, [join(work, name), ...shared], architecture);
    return [...inputs, ...addons.map((addon) => `node_modules/${addon}`)];
  });
  const contents = (await Promise.all(builds)).flat();
  rmSync(work, { recursive: true });
  return contents;
}

function findLibrary({ files, architecture: { triple } }: Image, name: string): string {
  const folders = [`usr/lib/${triple}`, `lib/${triple}`, "usr/lib"];
  const found = folders.map((folder) => join(files, folder, name)).find(existsSync);
  if (found === undefined) throw new Error(`the image has no ${name} for ${triple}`);
  return found;
}

/** launcher.c describes the format. */
function appendParts(program: string, parts: string[], architecture: Architecture): void {
  const table: number[] = [];
  for (const part of parts) {
    const bytes = readFileSync(part);
    const isPositionIndependent = bytes.readUInt16LE(16) === 3;
    if (!isPositionIndependent || bytes.readUInt16LE(18) !== architecture.elfMachine) {
      throw new Error(`${part} is not a position-independent ELF file for ${architecture.name}`);
    }
    const { size } = statSync(program);
    const offset = Math.ceil(size / pageBytesMax) * pageBytesMax;
    appendFileSync(program, Buffer.alloc(offset - size));
    appendFileSync(program, bytes);
    table.push(offset, bytes.length);
  }
  appendFileSync(
    program,
    new Uint8Array(BigUint64Array.from([...table, parts.length], BigInt).buffer),
  );
}
