// Tests clusters that have spec.version beside a tag or a digest.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quoinVersion } from "../../../src/lib/version.ts";
import type { EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { changes, formed, told } from "../retire/rig.ts";
import { run } from "../story.ts";
import type { World } from "../world.ts";

const state = ({ cluster: { status } }: World): string =>
  [status?.version, ...(status?.problems ?? []).map((it) => `${it.severity} ${it.reason}`)].join();

function edited(world: World, spec: Partial<EtcdClusterSpec>): string[] {
  world.edit(spec);
  return changes(run(world, [], 400));
}

test("the status shows the tag that runs, and each choice ends the conflict", () => {
  for (const [choice, edit, after] of [
    [/remove spec\.version$/m, { version: undefined }, "1.2.0"],
    [/remove spec\.image\.tag$/m, { image: {} }, "1.1.0"],
  ] as const) {
    const world = formed({ image: { tag: "1.2.0" } });
    assert.deepEqual(edited(world, { version: "1.1.0" }), []);
    assert.equal(state(world), "1.2.0,Warning VersionConflict");
    assert.match(told(world, "Ready"), /^True/);
    assert.match(told(world, "Degraded"), choice);
    edited(world, edit as Partial<EtcdClusterSpec>);
    assert.equal(state(world), after);
  }
});

test("an image that has the version is no conflict, whatever names it", () => {
  assert.equal(state(formed({ version: "1.2.0", image: { tag: "1.2.0" } })), "1.2.0");
  assert.equal(state(formed({ version: quoinVersion, image: { tag: "stable" } })), "stable");
});

test("with a digest, the members say which version runs", () => {
  const world = formed({ version: quoinVersion, image: { digest: `sha256:${"a".repeat(64)}` } });
  assert.equal(state(world), quoinVersion);
  assert.deepEqual(edited(world, { version: "1.1.0" }), []);
  assert.equal(state(world), `${quoinVersion},Warning VersionConflict`);
});
