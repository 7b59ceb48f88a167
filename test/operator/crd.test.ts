// Checks the definitions in crds/, and their copies in install.yaml.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { deniedFlags } from "../../src/operator/cluster/objects/index.ts";

const root = new URL("../../", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), "utf8");
const crdText = read("crds/quoin.dev_etcdclusters.yaml");

const crdFiles = readdirSync(new URL("crds", root)).sort();

test("install.yaml holds the definitions and the operator's rights as they are", () => {
  const installed = read("manifests/install.yaml");
  for (const file of crdFiles) {
    assert.ok(installed.includes(read(`crds/${file}`)), `${file}: run bash manifests/build.sh`);
  }
  const indented = read("charts/quoin/rules.yaml").trim().replace(/^/gm, "  ");
  assert.ok(installed.includes(indented), "rules: run bash manifests/build.sh");
});

test("every definition outlives the chart that brought it", () => {
  for (const file of crdFiles) {
    const { annotations } = parse(read(`crds/${file}`)).metadata;
    assert.equal(annotations?.["helm.sh/resource-policy"], "keep", file);
  }
});

test("the CRD refuses exactly the flags the operator refuses", () => {
  const refused = [...crdText.matchAll(/matches\('\^--\(([a-z0-9|-]+)\)/g)].flatMap(
    (m) => m[1]?.split("|") ?? [],
  );
  assert.deepEqual(refused.sort(), [...deniedFlags].sort());
});

test("a backup and a schedule have the same destination, encryption and lock", () => {
  const [one, many] = ["etcdbackups", "etcdbackupschedules"].map(
    (it) =>
      parse(read(`crds/quoin.dev_${it}.yaml`)).spec.versions[0].schema.openAPIV3Schema.properties
        .spec,
  );
  for (const name of ["destination", "encryption", "lock"]) {
    assert.deepEqual(one.properties[name], many.properties[name], name);
  }
});

test("every definition fits twice into the 256 KiB annotation of a client-side kubectl apply", () => {
  for (const file of crdFiles) {
    const bytes = Buffer.byteLength(JSON.stringify(parse(read(`crds/${file}`))));
    assert.ok(bytes < 128 * 1024, `${file} has ${bytes} bytes`);
  }
});

test("the manifests are valid YAML documents", () => {
  for (const path of ["manifests/install.yaml", "manifests/examples/quickstart.yaml"]) {
    for (const doc of parseAllDocuments(read(path))) assert.deepEqual(doc.errors, []);
  }
});
