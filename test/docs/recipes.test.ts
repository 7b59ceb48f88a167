// A recipe was run with its program, or its first line says that it was not.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Page } from "../../rigs/manual-page.ts";

/** docs/compatibility.md says how. */
const wereRun = ["kube-apiserver", "kubeadm", "Patroni", "CoreDNS", "Proxies"];

test("each recipe that was not run says so first", () => {
  const sections = [...new Page("docs/integrations.md").text.matchAll(/^## (.+)\n+(.+)/gm)];
  const unmarked = sections.filter(([, name, line]) => !line?.startsWith(`Not run with ${name}.`));
  assert.deepEqual(
    unmarked.map(([, name]) => name),
    wereRun,
  );
});
