// Runs `npm run release` against a real registry, then installs and runs what it produced.
// It builds this machine's architecture, and both with QUOIN_TEST_RELEASE=all, as in `npm run test:all`.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { parseAllDocuments } from "yaml";
import { architectures } from "../rigs/architectures.ts";
import { freePorts } from "../rigs/free-ports.ts";
import { quoinVersion } from "../src/lib/version.ts";
import { checkAlone, checkAsService } from "./release/single-files.ts";
import {
  createNamespace,
  deleteNamespace,
  execute,
  installOperator,
  leadingOperator,
  on,
  removeOperator,
  root,
  TestCluster,
} from "./rig/index.ts";

const built = architectures.filter(
  ({ cpu }) => cpu === process.arch || process.env["QUOIN_TEST_RELEASE"] === "all",
);
const version = "9.8.7-rc.1";
const [port] = await freePorts(1);
const registry = `127.0.0.1:${port}/team`;
const folder = mkdtempSync(join(tmpdir(), "quoin release "));
const out = join(folder, "out");
const cluster = new TestCluster("e2e-release", "released");

function release(into: string) {
  const flags = [
    "--plain-http",
    "--local-bases",
    `--arch=${built.map(({ name }) => name)}`,
    `--out=${into}`,
  ];
  const args = ["run", "release", "--", "--version", version, "--registry", registry, ...flags];
  return promisify(execFile)("npm", args, { cwd: root });
}

/** The image's index, as the registry serves it. */
async function pushedIndex() {
  const response = await fetch(`http://127.0.0.1:${port}/v2/team/quoin/manifests/${version}`, {
    headers: { accept: "application/vnd.oci.image.index.v1+json" },
  });
  const { manifests } = (await response.json()) as {
    manifests: { platform: { os: string; architecture: string } }[];
  };
  return {
    reference: `${registry}/quoin:${version}@${response.headers.get("docker-content-digest")}`,
    platforms: manifests.map(({ platform }) => `${platform.os}/${platform.architecture}`),
  };
}

before(async () => {
  for (const { name, triple } of built.filter(({ cpu }) => cpu !== process.arch)) {
    const compiler = [`gcc-${triple.replace("_", "-")}`, `libc6-dev-${name}-cross`];
    await execute(["bash", "e2e/cluster/prepare.sh", "qemu-user", ...compiler]);
  }
  await execute(["bash", "e2e/cluster/registry.sh", String(port)]);
  await Promise.all([release(out), removeOperator(), createNamespace(cluster.namespace)]);
});

after(async () => {
  rmSync(folder, { recursive: true });
  await deleteNamespace(cluster.namespace);
});

test("the registry has one tag with an image for each architecture", async () => {
  assert.deepEqual(
    (await pushedIndex()).platforms,
    built.map(({ name }) => `linux/${name}`),
  );
});

test("a second release of the same version is refused", async () => {
  await assert.rejects(release(join(folder, "again")), /already has version 9\.8\.7-rc\.1/);
});

test("SHA256SUMS covers every file of the release", async () => {
  const checked = await execute(["env", "-C", out, "LC_ALL=C", "sha256sum", "-c", "SHA256SUMS"]);
  const files = readdirSync(out).filter((file) => file !== "SHA256SUMS");
  assert.equal(files.length, 3 + 3 * built.length);
  assert.equal(checked, files.map((file) => `${file}: OK\n`).join(""));
});

test("the SBOMs list what is shipped for their architecture", () => {
  for (const { name, cpu } of built) {
    for (const kind of ["image", "linux"]) {
      const text = readFileSync(join(out, `quoin-v${version}-${kind}-${name}.cdx.json`), "utf8");
      const components: { name: string; version: string; purl?: string }[] =
        JSON.parse(text).components;
      const byName = new Map(components.map((it) => [it.name, it]));
      assert.equal(byName.get("node")?.version, process.versions.node);
      for (const library of ["libc6", "libatomic1"]) {
        assert.match(byName.get(library)?.purl ?? "", new RegExp(`@\\d.*arch=${name}`));
      }
      for (const addon of ["@node-rs/crc32", "@node-rs/xxhash"]) {
        const builds = [...byName.keys()].filter((it) => it.startsWith(`${addon}-`));
        assert.deepEqual(builds, [`${addon}-linux-${cpu}-gnu`]);
      }
      assert.ok(byName.has("rocksdb-native") && !byName.has("typescript"));
      assert.equal(byName.has("@kubernetes/client-node"), kind === "image");
    }
  }
});

test("install.yaml starts an operator whose image is pulled by its digest", async (t) => {
  t.after(removeOperator);
  const { reference } = await pushedIndex();
  const manifest = readFileSync(join(out, "install.yaml"), "utf8");
  const expected = readFileSync(join(root, "manifests/install.yaml"), "utf8")
    .replaceAll(`version: "${quoinVersion}"`, `version: "${version}"`)
    .replaceAll("quoin:dev", reference);
  const objects = (text: string) => parseAllDocuments(text).map((it) => it.toJS());
  assert.deepEqual(objects(manifest), objects(expected));
  await installOperator(manifest, "--force-conflicts");
  assert.equal((await leadingOperator()).spec?.containers[0]?.image, reference);
});

test(
  "helm installs both charts from the registry, and the cluster runs the released version",
  on(cluster, async (t) => {
    const helm = (...args: string[]) => execute(["helm", ...args, "-n", cluster.namespace]);
    const install = (name: string, chart: string, values: string) =>
      helm(
        "install",
        name,
        `oci://${registry}/charts/${chart}`,
        `--version=${version}`,
        "--plain-http",
        `--set=${values}`,
      );
    t.after(() => helm("uninstall", "--ignore-not-found", cluster.name, "from-registry"));
    // install.yaml has created the CRDs.
    await install(
      "from-registry",
      "quoin",
      `replicas=1,crds.install=false,watchNamespaces={${cluster.namespace}}`,
    );
    await install(cluster.name, "etcd-cluster", "spec.replicas=1");
    await cluster.settled(1);
    const [pod] = await cluster.pods();
    assert.equal(pod?.spec?.containers[0]?.image, `${registry}/quoin:${version}`);
    assert.match(await cluster.kubectl("logs", pod.metadata.name), /"quoin":"9\.8\.7-rc\.1"/);
    assert.equal(await cluster.etcdctl("put", "greeting", "hello"), "OK\n");
  }),
);

for (const architecture of built) {
  test(`the programs of the ${architecture.name} archive`, async (t) => {
    const name = `quoin-v${version}-linux-${architecture.name}`;
    const programs = join(folder, architecture.name);
    mkdirSync(programs);
    const wanted = ["etcd", "etcdctl", "etcdutl"].map((program) => `${name}/${program}`);
    await execute([
      "tar",
      "-xf",
      join(out, `${name}.tar.gz`),
      "-C",
      programs,
      "--strip-components=1",
      ...wanted,
    ]);
    await t.test("need no other file", () => checkAlone(programs, architecture, version));
    if (architecture.cpu !== process.arch) return;
    await t.test("work under nohup and systemd, and start other programs", () =>
      checkAsService(programs),
    );
  });
}
