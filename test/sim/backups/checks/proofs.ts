// Checks that a proof of the archived log raises no false alarm.

import type { JobReport } from "../../../../src/backup/types.ts";
import type { Scene } from "../scene.ts";

/** A proof never fails its backup. So even a TypeError shows only in the report's message. */
const failures = /proof of the archived log failed|is not a function|Cannot read propert/;

export function checkProof({ world, ledger }: Scene, { message }: JobReport): void {
  if (message.includes("The archived log is proven")) world.count("proof: passed");
  if (failures.test(message) && !ledger.all.some(({ harmedMs }) => harmedMs))
    world.fail("a proof fails only at damage", message);
}
