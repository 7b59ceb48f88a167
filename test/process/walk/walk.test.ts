// Short walks, and the steps that have shown faults. `npm run search -- walk` tries fresh seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { etcd, lacksHistory } from "../../../rigs/members/member.ts";
import { daily, labelled, unnamed } from "./flags.ts";
import { type WalkOptions, walk, walkOf } from "./walk.ts";

const lacksEtcd = !etcd() && "needs etcd";
const obstacles = { quoin: false, upgraded: lacksHistory(), etcd: lacksEtcd };

/** `reached` names the counts which show that the story has come to its point. */
function walks(name: string, plan: WalkOptions, ...reached: string[]): void {
  const skip = obstacles[plan.source] || (plan.setting === "drawn" && lacksEtcd);
  test(name, { skip }, async (t) => {
    const counts = await walk(plan);
    t.diagnostic(JSON.stringify(counts));
    for (const it of reached) assert.ok(counts[it], `the story has no ${it}`);
  });
}

for (const seed of [0, 1, 2]) walks(`seed ${seed}`, walkOf(seed, 12));

const nightly = { seed: 1, source: "quoin", setting: "fixed" } as const;

walks("the old machine returns after a move", { ...nightly, steps: ["move", "other"] });

walks("a replaced folder returns after its backups have expired", {
  ...nightly,
  steps: ["restore", "idle", "idle", "idle", "idle", "putBack", "write"],
});

walks("a restore of a copied disk spares the original's last backup", {
  ...nightly,
  steps: ["move", "restore", "write", "write", "write"],
});

walks("a folder that was put back moves, and stays the only candidate", {
  ...nightly,
  steps: ["keepAside", "putBack", "move", "idle", "idle", "idle"],
});

for (const setting of ["fixed", "default"] as const) {
  walks(`etcd with ${setting} labels is restored in place`, {
    seed: 1,
    source: "etcd",
    setting,
    steps: ["idle", "restore", "idle"],
  });
}

const byDefault = {
  seed: 1,
  setting: "drawn",
  flags: { nightly: { ...unnamed, rest: daily } },
} as const;
const asItWas = { tool: "etcdutl", hasBump: false, hasOldToken: true } as const;
const copied = { name: "write", copies: true } as const;
/** On other machines, a restored cluster counts as a copy for a week. Two of three steps begin a day. */
const untilTaken = Array.from({ length: 14 }, () => copied);

walks(
  "copy and verify follow a restore on new machines",
  {
    ...byDefault,
    source: "quoin",
    steps: [
      copied,
      { name: "replaceMachine", sourceAt: -1, copies: true },
      ...untilTaken,
      { ...copied, verifies: true },
    ],
  },
  "restores that copy follows",
  "verify",
);

walks(
  "etcd is restored to an earlier night with its old token, and keeps its backups",
  {
    ...byDefault,
    source: "etcd",
    flags: { nightly: { ...unnamed, rest: "--keep-last=3" } },
    steps: [
      "write",
      "write",
      { name: "restore", sourceAt: 0, restoreFlags: asItWas },
      "idle",
      "idle",
      "idle",
    ],
  },
  "guessed parents",
);

walks(
  "a restore names the newer backup under another --cluster",
  { ...byDefault, source: "quoin", steps: [{ name: "write", byHand: { ...labelled, rest: "" } }] },
  "restores that name another --cluster",
);

walks(
  "a restore names the newer backup under another --cluster after a move",
  {
    ...byDefault,
    source: "quoin",
    steps: [{ name: "idle", byHand: { ...labelled, rest: "" } }, "move", "write"],
  },
  "restores that name another --cluster",
);

walks(
  "the advice of copy ends its warning, although the first storage has the other cluster too",
  { ...nightly, steps: ["move", "other", { ...copied, heedsCopy: true }] },
  "advice: delete copies, delete backups",
);

walks(
  "a later etcd does not pass for an earlier one that only the second storage has",
  {
    ...byDefault,
    source: "etcd",
    flags: { nightly: { ...labelled, rest: daily }, copyRules: "" },
    steps: [
      copied,
      "migrateAway",
      ...untilTaken,
      { name: "tidy", copies: true },
      { name: "migrateInPlace", copies: true },
    ],
  },
  "restores that copy follows",
);

walks(
  "Quoin succeeds an etcd whose snapshot has the ID of an earlier Quoin",
  {
    ...byDefault,
    source: "quoin",
    steps: ["migrateAway", "write", "tidy", "write", "migrateAway"],
  },
  "restores that save follows",
);

walks(
  "a save does not advise a verification that would end in a refusal",
  {
    ...byDefault,
    source: "quoin",
    flags: { nightly: { ...labelled, rest: `--verify=None ${daily}` } },
    steps: [
      { name: "clone", byHand: { ...labelled, rest: "" } },
      { name: "write", heedsSave: true },
    ],
  },
  "advice: delete backups",
  "advice: verify backups",
);

walks(
  "etcd gets its old token back after a move to Quoin that names an earlier ID",
  walkOf(1014, 14),
);

walks("a move to etcd with the token and the address of an old drill", walkOf(1040, 12));
