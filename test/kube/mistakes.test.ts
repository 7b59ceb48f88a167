// Tests common user mistakes with a running cluster, on a real API server.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerCauseTests } from "./mistakes/cause.test.ts";
import { registerDefinitionTests } from "./mistakes/definition.test.ts";
import { registerEditTests } from "./mistakes/edit.test.ts";
import { registerGrowthTests } from "./mistakes/growth.test.ts";
import { registerIdleTests } from "./mistakes/idle.test.ts";
import { registerOrphanTests } from "./mistakes/orphan.test.ts";
import { registerClaimTests } from "./operator/scope.test.ts";

before(async () => {
  if (!skip) await setUp();
});
after(tearDown);

registerEditTests();
registerGrowthTests();
registerCauseTests();
registerOrphanTests();
registerClaimTests();
registerIdleTests();
registerDefinitionTests();
