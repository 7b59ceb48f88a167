// Fixed stories. The rules of checks.ts hold in them too.

import assert from "node:assert/strict";
import {
  bucket,
  clusterName,
  continuous,
  editSchedule,
  type Files,
  firstFiles,
  fromLocation,
  fromSchedules,
  keysUpTo,
  scheduleTo,
  setRestore,
} from "./files.ts";
import { atOnce, type Owner } from "./owner.ts";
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
      owner.safe["key-1"] = keysUpTo(1);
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

  async "silent-original"(stage) {
    const schedule = scheduleTo(production, { retention: { keepLast: 30 } });
    const owner = await established(stage, firstFiles(fromSchedules, schedule));
    const staging = stage.newOwner("staging", structuredClone(owner.files));
    editSchedule(staging.files, "nightly", { retention: { keepLast: 1 } });
    await owner.edit("suspends", (files) => editSchedule(files, "nightly", { suspend: true }));
    await staging.open(undefined, "copy");
    await stage.pass(1);
    await stage.pass(1);
  },

  async "old-consent"(stage) {
    const owner = await established(stage, firstFiles(fromSchedules, scheduleTo(production)));
    for (let year = 0; year < 2; year++) {
      await owner.loseAndOpen({ of: "Kubernetes" });
      assert.deepEqual(owner.start.waits, ["DataOfOtherSite"]);
      Object.assign(owner.files.annotations, owner.namespace.cluster?.metadata.annotations);
      await stage.pass(365);
    }
  },

  async "continued-line"(stage) {
    const files = firstFiles(fromSchedules, scheduleTo(production, continuous));
    const owner = await established(stage, files);
    const first = owner.namespace.serving?.cluster.life;
    const { history = "" } = owner.namespace.schedules[0]?.status?.archive ?? {};
    await owner.loseAndOpen({ of: "Kubernetes" });
    await owner.edit("goes back to the former Kubernetes' data", () => {
      files.schedules = {};
      setRestore(files, { source: { location: production, history } });
    });
    await owner.lose(namespace);
    await owner.open();
    assert.deepEqual(owner.start.waits, []);
    assert.equal(owner.namespace.serving?.from?.life, first);
  },

  async "no-site"(stage) {
    const owner = stage.newOwner("production", firstFiles(fromSchedules, scheduleTo(production)));
    owner.isImageOld = true;
    await owner.open();
    await stage.pass(1);
    await recovers(stage, owner, []);
  },

  async "second-loss"(stage) {
    const owner = await established(stage, firstFiles(fromSchedules, scheduleTo(production)));
    await owner.edit("restores in place", ({ restores }) => {
      const source = { scheduleRef: { name: "nightly" } };
      restores["undo"] = { mode: "InPlace", clusterRef: { name: clusterName }, source };
    });
    await stage.pass(1);
    for (let loss = 0; loss < 2; loss++)
      await owner.loseAndOpen(namespace, { ...atOnce, laterWave: "restores" });
    assert.equal(stage.scene.lives.length, 4);
  },

  async "leftover-restore"(stage) {
    const schedule = scheduleTo(production, { retention: { keepLast: 30 } });
    const owner = await established(stage, firstFiles(undefined, schedule));
    const { key = "" } = stage.checks.storages.present.at(-1) ?? {};
    await owner.edit("restores in place", ({ restores }) => {
      const source = { location: { ...production, key } };
      restores["undo"] = { mode: "InPlace", clusterRef: { name: clusterName }, source };
    });
    await stage.pass(1);
    await owner.loseAndOpen(namespace, { ...atOnce, laterWave: "schedules" });
    const { problems = [] } = owner.namespace.cluster?.status ?? {};
    assert.match(problems[0]?.message ?? "", /restored in place to revision/);
  },

  async "late-lender"(stage) {
    const schedule = scheduleTo(production, {
      encryption: { identitySecretRef: { name: "key-1" } },
    });
    const files = firstFiles(undefined, schedule);
    files.secrets["key-1"] = keysUpTo(1);
    const owner = await established(stage, files);
    const { key = "" } = stage.checks.storages.present.at(-1) ?? {};
    setRestore(files, { source: { location: { ...production, key } } });
    await owner.lose(namespace);
    await owner.open({ ...atOnce, laterWave: "schedules" });
    assert.deepEqual(owner.start.waits, []);
  },
};
