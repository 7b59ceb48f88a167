/**
 * Writes src/proto/gen/*.ts from src/proto/schema/*.proto: a record type, `newX`, `sizeX`,
 * `writeX`, `encodeX`, `readX` and `decodeX` for every message, and the services for reflection.
 * Run by `npm run codecs`; a test checks that the committed output is what this program writes.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import protobuf from "protobufjs";
import { emitPackage } from "./emit.ts";
import { emitReflected } from "./reflected.ts";

const here = import.meta.dirname;
const schemaDir = join(here, "../schema");

/** Generated sources by file name. */
export function generate(): Map<string, string> {
  const root = new protobuf.Root();
  /** Each package with those that it imports publicly. */
  const packages = new Map<string, string[]>();
  const sources: string[] = [];
  for (const name of readdirSync(schemaDir).sort()) {
    const source = readFileSync(join(schemaDir, name), "utf8");
    const { imports = [] } = protobuf.parse(source, root, { keepCase: true });
    sources.push(source);
    packages.set(
      basename(name, ".proto"),
      imports.map((file) => basename(file, ".proto")),
    );
  }
  root.resolveAll();
  const out = new Map<string, string>();
  for (const [name, exported] of packages) {
    // services.proto has no messages of its own.
    if (root.lookup(name) !== null) out.set(`${name}.ts`, emitPackage(root, name, exported));
  }
  out.set("reflected.ts", emitReflected(sources));
  return out;
}

if (process.argv[1] === import.meta.filename) {
  for (const [name, text] of generate()) writeFileSync(join(here, "../gen", name), text);
}
