// What a release writes into the charts and into krew's manifest, with and without --home.

import assert from "node:assert/strict";
import { cpSync, globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { root } from "../../../rigs/checkout.ts";
import { writeAddresses } from "../chart-addresses.ts";
import { krewManifest } from "../krew.ts";
import { type Options, parseOptions } from "../options.ts";

const home = "https://git.example.com/team/store";
const registry = "--registry=oci.example.com/team";
const withHome = parseOptions(["--version=1.2.3", registry, `--home=${home}`], "/");
const withoutHome = parseOptions(["--version=1.2.3-rc.1", registry], "/");

function released(name: string, options: Options) {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quoin-chart-"));
  const folder = join(temporary.path, name);
  cpSync(join(root, "charts", name), folder, { recursive: true });
  writeAddresses(options, folder);
  const read = (file: string) => readFileSync(join(folder, file), "utf8");
  return {
    chart: parse(read("Chart.yaml")),
    values: parse(read("values.yaml")),
    readme: read("README.md"),
  };
}

for (const name of ["quoin", "etcd-cluster"]) {
  test(`the released chart ${name} names its registry, and links to its home`, () => {
    const { chart, readme } = released(name, withHome);
    assert.equal(chart.home, home);
    assert.equal(chart.annotations["artifacthub.io/prerelease"], "false");
    assert.ok(readme.includes(` oci://oci.example.com/team/charts/${name} --version 1.2.3`));
    assert.ok(readme.includes(`](${home}/blob/v1.2.3/charts/${name}/values.yaml)`));
    assert.doesNotMatch(readme, /\.\.\/|registry\.example\.com| charts\//);
  });

  test(`without a home, the chart ${name} has no link`, () => {
    const { chart, readme } = released(name, withoutHome);
    assert.equal(chart.annotations["artifacthub.io/prerelease"], "true");
    assert.doesNotMatch(JSON.stringify(chart) + readme, /https:|undefined|\]\(/);
  });
}

test("alerts link to the runbooks of the released version", () => {
  const base = (options: Options) =>
    released("quoin", options).values.metrics.prometheusRule.runbookBaseUrl;
  assert.equal(base(withHome), `${home}/blob/v1.2.3/docs/runbooks`);
  assert.equal(base(withoutHome), "docs/runbooks");
});

test("Artifact Hub's list has every CRD", () => {
  const { annotations } = released("quoin", withHome).chart;
  const listed: { name: string }[] = parse(annotations["artifacthub.io/crds"]);
  const files = listed.map(({ name }) => name.replace(/(\w+)\.(.*)/, "$2_$1.yaml"));
  assert.deepEqual(files.sort(), globSync("quoin.dev_*", { cwd: join(root, "crds") }).sort());
});

test("krew's manifest has the address and the checksum of each tarball", () => {
  const platforms = (options: Options) =>
    parse(krewManifest(options, (file) => `sum of ${file}`)).spec.platforms;
  const { selector, uri, sha256 } = platforms(withHome)[1];
  assert.deepEqual(selector.matchLabels, { os: "linux", arch: "arm64" });
  assert.equal(uri, `${home}/releases/download/v1.2.3/quoin-v1.2.3-linux-arm64.tar.gz`);
  assert.equal(sha256, "sum of quoin-v1.2.3-linux-arm64.tar.gz");
  assert.equal(platforms(withoutHome)[0].uri, "quoin-v1.2.3-rc.1-linux-amd64.tar.gz");
});
