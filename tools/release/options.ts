// Parses and checks the arguments of `npm run release`.

import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../rigs/checkout.ts";
import { type Architecture, architectures } from "../../rigs/machine/architectures.ts";
import { type Home, parseHome } from "./home.ts";

export const usage = `usage: npm run release -- --version X [--home URL] [--registry R] [flags]

Builds a release from the working tree and pushes its image and charts. See docs/releasing.md.

  --version X      such as 1.2.3 or 1.2.3-rc.1
  --home URL       the repository's URL, for the links in the charts, the image and krew's manifest
  --registry R     a host and an optional path, such as registry.example.com/team
                   (default ghcr.io/OWNER/NAME, if the home is on github.com)
  --out FOLDER     an empty folder for the release's files (default .out/release/X)
  --arch LIST      architectures, separated by commas (default amd64,arm64)
  --plain-http     use a registry that has no TLS
  --local-bases    make the base images from Debian's packages instead of pulling them (needs root)
  --overwrite      replace a version that the registry already has
`;

export interface Options {
  readonly version: string;
  readonly home: Home | undefined;
  readonly registry: string;
  /** The image's name without a tag. */
  readonly repository: string;
  readonly out: string;
  readonly architectures: readonly Architecture[];
  readonly plainHttp: boolean;
  readonly localBases: boolean;
  readonly overwrite: boolean;
}

// Helm needs a semantic version. An image tag cannot contain "+". A label must end in a letter or digit.
const number = "(0|[1-9]\\d*)";
const word = `(${number}|\\d*[A-Za-z-][A-Za-z\\d-]*)`;
const versionPattern = new RegExp(`^${number}(\\.${number}){2}(-${word}(\\.${word})*)?(?<!-)$`);
/** Leaves space for the chart's name in a label of 63 characters. */
const versionLengthMax = 50;
// Container tools read a first part without a dot or a port as an account on Docker Hub.
const registryPattern =
  /^(?=localhost(\/|$)|[^/]*[.:])[a-z\d][a-z\d.-]*(:\d+)?(\/[a-z\d]+((\.|__?|-+)[a-z\d]+)*)*$/;

/** Throws if an argument is missing or invalid. A relative --out is resolved against `cwd`. */
export function parseOptions(args: string[], cwd: string): Options {
  const { values } = parseArgs({
    args,
    options: {
      version: { type: "string" },
      home: { type: "string" },
      registry: { type: "string" },
      out: { type: "string" },
      arch: { type: "string", default: "amd64,arm64" },
      "plain-http": { type: "boolean", default: false },
      "local-bases": { type: "boolean", default: false },
      overwrite: { type: "boolean", default: false },
    },
  });
  if (values.version === undefined) throw new Error("--version is required");
  const version = values.version.replace(/^v/, "");
  if (version.length > versionLengthMax || !versionPattern.test(version)) {
    throw new Error(
      `--version "${values.version}": use the form 1.2.3 or 1.2.3-rc.1, with up to ${versionLengthMax} characters`,
    );
  }
  const home = values.home === undefined ? undefined : parseHome(values.home, version);
  const given = values.registry ?? home?.registry;
  if (given === undefined)
    throw new Error("--registry is required, unless --home is on github.com");
  const registry = given.replace(/^oci:\/\/|\/$/g, "");
  if (!registryPattern.test(registry)) {
    throw new Error(
      `--registry "${given}": use HOST[:PORT][/PATH] in lower case, such as registry.example.com/team`,
    );
  }
  return {
    version,
    home,
    registry,
    repository: `${registry}/quoin`,
    out: resolve(cwd, values.out ?? join(root, ".out", "release", version)),
    architectures: [...new Set(values.arch.split(","))].map(architectureNamed),
    plainHttp: values["plain-http"],
    localBases: values["local-bases"],
    overwrite: values.overwrite,
  };
}

function architectureNamed(name: string): Architecture {
  const found = architectures.find((it) => it.name === name);
  if (found === undefined) throw new Error(`--arch "${name}": use amd64, arm64 or both`);
  return found;
}
