// Fixed stories. The rules of checks.ts hold in them too.

import assert from "node:assert/strict";
import {
  bucket,
  continuous,
  editSchedule,
  type Files,
  firstFiles,
  fromLocation,
  keysUpTo,
  scheduleTo,
  setRestore,
} from "./files.ts";
import type { Owner } from "./owner.ts";
import type { Stage } from "./stage.ts";

const production = bucket("production");
const namespace = { of: "namespace" } as const;

/** Two nights of a cluster with these files. */
async function established(stage: Stage, files: Files): Promise<Owner> {
  const owner = stage.newOwner("production", files);
  await owner.open();
  await stage.pass(1);
  await stage.pass(1);
  return owner;
}

/** Loses the namespace. The cluster must wait for these reasons, and then have the newest stored state. */
async function recovers(stage: Stage, owner: Owner, waits: readonly string[]): Promise<void> {
  const lost = owner.namespace.serving?.cluster.life;
  const stored = stage.checks.storages.present.findLast((it) => it.state.life === lost);
  await owner.loseAndOpen(namespace, undefined, "newest");
  assert.deepEqual(owner.start.waits, waits);
  assert.equal(owner.namespace.serving?.from?.hash, stored?.state.hash);
}

export const stories: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  async "added-encryption"(stage) {
    const files = firstFiles(fromLocation(production), scheduleTo(production, continuous));
    const owner = await established(stage, files);
    await owner.edit("adds encryption", () => {
      files.secrets["key-1"] = keysUpTo(1);
      editSchedule(files, "nightly", { encryption: { identitySecretRef: { name: "key-1" } } });
    });
    await stage.pass(1);
    await recovers(stage, owner, []);
  },

  async "moved-prefix"(stage) {
    const files = firstFiles(fromLocation(production), scheduleTo(production, continuous));
    const owner = await established(stage, files);
    await owner.edit("moves the backups", () =>
      editSchedule(files, "nightly", { destination: bucket("moved") }),
    );
    await stage.pass(30);
    await recovers(stage, owner, ["EarlierDataFound"]);
  },

  async "leftover-key"(stage) {
    const files = firstFiles(undefined, scheduleTo(production, { retention: { keepLast: 30 } }));
    const owner = await established(stage, files);
    const { key = "" } = stage.checks.storages.present.at(-1) ?? {};
    setRestore(files, { source: { location: { ...production, key } } });
    await owner.lose(namespace);
    await owner.open();
    await stage.pass(89);
    await stage.pass(1);
    await recovers(stage, owner, ["EarlierDataFound"]);
  },

  async "no-bootstrap"(stage) {
    const owner = await established(stage, firstFiles(undefined, scheduleTo(production)));
    await recovers(stage, owner, ["EarlierDataFound"]);
  },

  async staging(stage) {
    const schedule = scheduleTo(production, { retention: { keepLast: 30 } });
    const files = firstFiles(fromLocation(production), schedule);
    const owner = await established(stage, files);
    const staging = stage.newOwner("staging", structuredClone(files));
    editSchedule(staging.files, "nightly", { retention: { keepLast: 1 } });
    await staging.open(undefined, "copy");
    assert.deepEqual(staging.start.waits, ["DataOfOtherSite"]);
    await stage.pass(1);
    await stage.pass(1);
    assert.equal(await owner.loseAndOpen(namespace, undefined, "nothing"), false);
  },
};
