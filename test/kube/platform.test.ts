// What differs from one Kubernetes to another, on a real API server.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerDomainTests } from "./domain-tests.ts";
import { registerFamilyTests } from "./family-tests.ts";
import { registerOthersTests } from "./others-tests.ts";
import { registerSecurityTests } from "./security-tests.ts";
import { registerServiceTests } from "./service-tests.ts";

before(async () => {
  if (!skip) await setUp();
});
after(tearDown);

registerFamilyTests();
registerServiceTests();
registerDomainTests();
registerSecurityTests();
registerOthersTests();
