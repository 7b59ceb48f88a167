// What the charts and the examples ask of other platforms.

import assert from "node:assert/strict";
import { globSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../rigs/checkout.ts";
import { helm, render, noHelm as skip, template } from "./helm.ts";

test("the metrics Service names an IP family policy only on request", { skip }, async () => {
  const policy = async (service: object) =>
    (await render("quoin", { metrics: { service } })).get("Service r-quoin-operator-metrics")?.spec
      .ipFamilyPolicy;
  assert.equal(await policy({}), undefined);
  assert.equal(await policy({ ipFamilyPolicy: "PreferDualStack" }), "PreferDualStack");
});

async function operatorFlags(values: object): Promise<string> {
  const deployment = (await render("quoin", values)).get("Deployment r-quoin-operator");
  return deployment?.spec.template.spec.containers[0].args.join(" ");
}

test("the operator is told a DNS domain only on request", { skip }, async () => {
  assert.doesNotMatch(await operatorFlags({ clusterDomain: null }), /--cluster-domain/);
  assert.match(await operatorFlags({ clusterDomain: "corp.test" }), /--cluster-domain=corp.test/);
});

test("namespaces are untrusted unless the values say otherwise", { skip }, async () => {
  const flags = (untrustedNamespaces: object | null) => operatorFlags({ untrustedNamespaces });
  for (const on of [{}, null, { enabled: null }])
    assert.match(await flags(on), /--untrusted-namespaces=true --workers/);
  const lists = {
    allowedClusterIssuers: ["a", "K.b.io/c"],
    allowedServiceTypes: ["NodePort"],
    allowedImportHosts: ["etcd.example", "2001:db8::"],
  };
  assert.match(
    await flags(lists),
    /=true --allowed-cluster-issuers=a,K.b.io\/c --allowed-service-types=NodePort --allowed-import-hosts=etcd.example,2001:db8:: /,
  );
  assert.match(await flags({ enabled: false, ...lists }), /--untrusted-namespaces=false --workers/);
});

test("an earlier chart's default, which --reuse-values keeps, trusts no namespace", {
  skip,
}, async () => {
  const untrustedNamespaces = { enabled: false, allowedImportHosts: ["etcd.example"] };
  assert.match(
    await operatorFlags({ defaultsVersion: null, untrustedNamespaces }),
    /--untrusted-namespaces=true --allowed-import-hosts=etcd.example /,
  );
});

test("the notes warn of a list that limits nothing", { skip }, async () => {
  for (const enabled of [false, true]) {
    const values = JSON.stringify({ enabled, allowedServiceTypes: ["NodePort"] });
    const flags = ["--dry-run=client", `--set-json=untrustedNamespaces=${values}`];
    const { text, errors } = await helm("install", "r", "charts/quoin", ...flags);
    assert.equal(/WARNING.*untrustedNamespaces.enabled/.test(text), !enabled, errors);
  }
});

test("podIds overrules what the chart recognises", { skip }, async () => {
  const namesIds = async (podIds: string | null, ...flags: string[]) =>
    /runAs(User|Group): \d/.test((await template("quoin", { podIds }, ...flags)).text);
  assert.equal(await namesIds(null), true);
  assert.equal(await namesIds("Assigned"), false);
  assert.equal(await namesIds("Fixed", "--api-versions=security.openshift.io/v1"), true);
  assert.match(await operatorFlags({ podIds: "Assigned" }), /--pod-ids=Assigned/);
});

for (const chart of ["quoin", "etcd-cluster"]) {
  test(`${chart} has valid labels if Flux appends a digest to its version`, { skip }, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "quoin-charts-"));
    const nightly = '{"schedule":"@daily","destination":{"s3":{"bucket":"backups"}}}';
    const flags = chart === "quoin" ? [] : [`--set-json=schedules.nightly=${nightly}`];
    // The second label is too long, and its 63rd character cannot end a label.
    const long = `1.2.3-${"r".repeat(55 - chart.length)}`;
    for (const [version, expected] of [
      ["1.2.3+0123456789ab", "1.2.3_0123456789ab"],
      [`${long}+0123456789ab`, long],
    ]) {
      await helm("package", `charts/${chart}`, `--version=${version}`, "-d", folder.path);
      const { text } = await helm("template", `${folder.path}/${chart}-${version}.tgz`, ...flags);
      const labels = text.match(/(?<=helm.sh\/chart: ).*/g);
      assert.deepEqual([...new Set(labels)], [`${chart}-${expected}`]);
    }
  });
}

test("no example needs a system priority class, which GKE refuses outside kube-system", () => {
  const files = globSync(`${root}/{manifests/examples/*.yaml,docs/**/*.md,charts/*/values.yaml}`);
  assert.ok(files.length > 0);
  const asks = (file: string) => /priorityClassName\W+system-/.test(readFileSync(file, "utf8"));
  assert.deepEqual(files.filter(asks), []);
});
