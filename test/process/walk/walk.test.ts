// Short walks, and the steps that have shown faults. `npm run search -- walk` tries fresh seeds.

import { test } from "node:test";
import { etcd, lacksHistory } from "../../../rigs/members/member.ts";
import { type WalkOptions, walk, walkOf } from "./walk.ts";

const obstacles = { quoin: false, upgraded: lacksHistory(), etcd: !etcd() && "needs etcd" };

function walks(name: string, plan: WalkOptions): void {
  test(name, { skip: obstacles[plan.source] }, async (t) => {
    t.diagnostic(JSON.stringify(await walk(plan)));
  });
}

for (const seed of [0, 1, 2]) walks(`seed ${seed}`, walkOf(seed, 12));

const nightly = { seed: 1, source: "quoin", hasFixedLabels: true } as const;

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

for (const hasFixedLabels of [true, false]) {
  walks(`etcd with ${hasFixedLabels ? "fixed" : "default"} labels is restored in place`, {
    ...{ seed: 1, source: "etcd", hasFixedLabels },
    steps: ["idle", "restore", "idle"],
  });
}
