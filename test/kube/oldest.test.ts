// Tests the definitions and a cluster's lifecycle on the oldest supported Kubernetes.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerProtectionTests } from "./backup/final-backup.test.ts";
import { registerScheduleSpecTests } from "./backup/schedule-spec.test.ts";
import { registerBackupSpecTests } from "./backup/spec.test.ts";
import { registerGrowthTests } from "./mistakes/growth.test.ts";
import { registerLifeTest } from "./operator/life.test.ts";
import { registerSilenceTest } from "./operator/runtime.test.ts";
import { registerScopeTests } from "./operator/scope.test.ts";
import { registerSpecTests } from "./operator/spec.test.ts";
import { registerUpgradeTests } from "./operator/upgrade.test.ts";
import { registerRestoreSpecTests } from "./restore/spec.test.ts";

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
