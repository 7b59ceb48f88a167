// Tests the operator's flags.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "../../../rigs/checkout.ts";
import { parseOptions } from "../../../src/operator/options.ts";

test("parseOptions() has defaults, takes flags and the pod's variables", () => {
  const options = parseOptions(["--leader-elect", "--watch-namespaces=a,b"], {
    POD_NAMESPACE: "ops",
    POD_NAME: "p-1",
  });
  const { identity, ...rest } = options;
  assert.match(identity, /^p-1_/);
  assert.deepEqual(rest, {
    watchNamespaces: ["a", "b"],
    leaderElect: true,
    leaderElectionNamespace: "ops",
    leaderElectionName: "quoin-operator",
    metricsBindAddress: ":8080",
    healthProbeBindAddress: ":8081",
    kubeconfig: "",
    serverImage: "quoin:dev",
    defaultTls: "Operator",
    clusterDomain: "",
    confinement: { clusterIssuers: [], serviceTypes: [], importHosts: [] },
    podIds: "Auto",
    logLevel: "info",
    workers: 4,
    check: false,
  });
});

test("parseOptions() names a bad flag", () => {
  assert.throws(() => parseOptions(["shop"], {}), /remove shop/);
  assert.throws(() => parseOptions(["--cluster-domain=a..b"], {}), /--cluster-domain/);
  assert.throws(() => parseOptions(["--nonsense"], {}), /--nonsense/);
  assert.throws(() => parseOptions(["--leader-elect=maybe"], {}), /--leader-elect/);
  assert.throws(() => parseOptions(["--workers=0"], {}), /--workers/);
});

test("the examples of the help are valid command lines", () => {
  const help = execFileSync(join(root, "bin/quoin"), ["operator", "--help"], { encoding: "utf8" });
  const lines = [...help.matchAll(/^ {2}quoin operator (--.*)/gm)];
  const [serving, checking] = lines.map(([, line]) => parseOptions(line!.split(" "), {}));
  assert.deepEqual([serving?.watchNamespaces, serving?.leaderElect], [["shop"], false]);
  assert.equal(checking?.check, true);
});
