// Tests the definitions and a cluster's lifecycle on the oldest supported Kubernetes.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerBackupSpecTests } from "./backup-spec-tests.ts";
import { registerProtectionTests } from "./deletion-tests.ts";
import { registerGrowthTests } from "./growth-tests.ts";
import { registerLifeTest } from "./life-tests.ts";
import { registerRestoreSpecTests } from "./restore-spec-tests.ts";
import { registerSilenceTest } from "./runtime-tests.ts";
import { registerScheduleSpecTests } from "./schedule-spec-tests.ts";
import { registerScopeTests } from "./scope-tests.ts";
import { registerSpecTests } from "./spec-tests.ts";
import { registerUpgradeTests } from "./upgrade-tests.ts";

before(async () => {
  if (!skip) await setUp();
});
after(tearDown);

registerUpgradeTests();
registerSpecTests();
registerBackupSpecTests();
registerScheduleSpecTests();
registerRestoreSpecTests();
registerProtectionTests();
registerLifeTest();
registerScopeTests();
registerGrowthTests();
registerSilenceTest();
