// Tests common user mistakes with a running cluster, on a real API server.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerCauseTests } from "./cause-tests.ts";
import { registerDefinitionTests } from "./definition-tests.ts";
import { registerEditTests } from "./edit-tests.ts";
import { registerGrowthTests } from "./growth-tests.ts";
import { registerIdleTests } from "./idle-tests.ts";
import { registerOrphanTests } from "./orphan-tests.ts";
import { registerClaimTests } from "./scope-tests.ts";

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
