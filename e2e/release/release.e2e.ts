// Runs `npm run release` against a real registry, then installs and runs what it produced.
// It builds this machine's architecture, and both with QUOIN_TEST_RELEASE=all, as in `npm run test:all`.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { parse, parseAllDocuments } from "yaml";
import { architectures } from "../../rigs/machine/architectures.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import { quoinVersion } from "../../src/lib/version.ts";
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
} from "../rig/index.ts";
import { checkQuoin } from "./quoin-program.ts";
import { alone, checkAlone, checkAsService } from "./single-files.ts";

const built = architectures.filter(
  ({ cpu }) => cpu === process.arch || process.env["QUOIN_TEST_RELEASE"] === "all",
);
const version = "9.8.7-rc.1";
const [port] = await freePorts(1);
const registry = `127.0.0.1:${port}/team`;
const home = "https://git.example.com/team/quoin";
const folder = mkdtempSync(join(tmpdir(), "quoin release "));
const out = join(folder, "out");
const cluster = new TestCluster("e2e-release", "released");

function release(into: string) {
  const flags = [
    "--plain-http",
    "--local-bases",
    `--home=${home}`,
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
    manifests: { digest: string; platform: { os: string; architecture: string } }[];
  };
  return {
    reference: `${registry}/quoin:${version}@${response.headers.get("docker-content-digest")}`,
    digests: manifests.map(({ digest }) => digest),
    platforms: manifests.map(({ platform }) => `${platform.os}/${platform.architecture}`),
  };
}

const tarballOf = (arch: string): string => `quoin-v${version}-linux-${arch}`;

/** Unpacks only the programs, into a folder with the architecture's name. */
async function unpackPrograms(arch: string): Promise<void> {
  const name = tarballOf(arch);
  const into = join(folder, arch);
  mkdirSync(into);
  const programs = [
    "etcd",
    "etcdctl",
    "etcdutl",
    "quoin",
    "kubectl-quoin",
    "kubectl_complete-quoin",
  ];
  const wanted = ["--strip-components=1", ...programs.map((program) => `${name}/${program}`)];
  await execute(["tar", "-xf", join(out, `${name}.tar.gz`), "-C", into, ...wanted]);
}

before(async () => {
  for (const { name, triple } of built.filter(({ cpu }) => cpu !== process.arch)) {
    const compiler = [`gcc-${triple.replace("_", "-")}`, `libc6-dev-${name}-cross`];
    await execute(["bash", "e2e/cluster/prepare.sh", "qemu-user", ...compiler]);
  }
  await execute(["bash", "e2e/cluster/registry.sh", String(port)]);
  await Promise.all([release(out), removeOperator(), createNamespace(cluster.namespace)]);
  for (const { name } of built) await unpackPrograms(name);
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

test("each image has OCI's labels", async () => {
  const configAt = async (path: string) => {
    const headers = { accept: "application/vnd.oci.image.manifest.v1+json" };
    const response = await fetch(`http://127.0.0.1:${port}/v2/team/quoin/${path}`, { headers });
    return JSON.parse(await response.text()).config;
  };
  for (const digest of (await pushedIndex()).digests) {
    const { Labels } = await configAt(`blobs/${(await configAt(`manifests/${digest}`)).digest}`);
    const label = (key: string) => Labels[`org.opencontainers.image.${key}`];
    assert.deepEqual(["title", "version", "source"].map(label), ["Quoin", version, home]);
    assert.match(label("revision"), /^[\da-f]{40}/);
  }
});

test("krew's manifest fits the tarballs, which have no link", async () => {
  const { platforms } = parse(readFileSync(join(out, "quoin.yaml"), "utf8")).spec;
  for (const [i, { name }] of built.entries()) {
    const { sha256, files } = platforms[i];
    const tarball = `${tarballOf(name)}.tar.gz`;
    assert.ok(readFileSync(join(out, "SHA256SUMS"), "utf8").includes(`${sha256}  ${tarball}\n`));
    const listing = await execute(["tar", "-tvf", join(out, tarball)]);
    assert.doesNotMatch(listing, /^[^d-]/m);
    for (const { from } of files) assert.match(listing, new RegExp(` ${from}/?$`, "m"));
  }
});

test("each tarball has the manual, the security policy and the licences", async () => {
  const licences = ["LICENSE", "licenses/node", "licenses/npm/rocksdb-native/rocksdb.txt"];
  for (const name of built.map((it) => tarballOf(it.name))) {
    const listing = (await execute(["tar", "-tf", join(out, `${name}.tar.gz`)])).split("\n");
    const pages = ["Documentation/install.md", "Documentation/api/etcdcluster.md"];
    for (const file of ["README.md", "CHANGELOG.md", "SECURITY.md", ...pages, ...licences])
      assert.ok(listing.includes(`${name}/${file}`), `${name} lacks ${file}`);
  }
});

test("a second release of the same version is refused", async () => {
  await assert.rejects(release(join(folder, "again")), /already has version 9\.8\.7-rc\.1/);
});

test("SHA256SUMS covers every file of the release", async () => {
  const checked = await execute(["env", "-C", out, "LC_ALL=C", "sha256sum", "-c", "SHA256SUMS"]);
  const files = readdirSync(out).filter((file) => file !== "SHA256SUMS");
  assert.equal(files.length, 4 + 3 * built.length);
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
      assert.ok(byName.has("@kubernetes/client-node"));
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

    const programs = join(folder, built.find(({ cpu }) => cpu === process.arch)!.name);
    const env = { PATH: `${programs}:${process.env["PATH"]}` };
    const get = ["exec", "-n", cluster.namespace, cluster.name, "--", "get", "greeting"];
    assert.equal(await execute(["kubectl", "quoin", ...get], "", env), "greeting\nhello\n");
    assert.match(await execute(["kubectl", "__complete", "quoin", "sta"], "", env), /^status\b/m);
  }),
);

for (const architecture of built) {
  test(`the programs of the ${architecture.name} tarball`, async (t) => {
    const programs = join(folder, architecture.name);
    await t.test("need no other file", () => checkAlone(programs, architecture, version));
    if (architecture.cpu !== process.arch) return;
    await t.test("include a complete quoin", (t) =>
      checkQuoin(t, alone(programs, architecture, "quoin"), programs),
    );
    await t.test("work under nohup and systemd, and start other programs", () =>
      checkAsService(programs),
    );
  });
}
