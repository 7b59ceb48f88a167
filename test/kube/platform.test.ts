// What differs from one Kubernetes to another, on a real API server.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../rigs/kube/environment.ts";
import { registerDomainTests } from "./platform/domain.test.ts";
import { registerFamilyTests } from "./platform/family.test.ts";
import { registerOthersTests } from "./platform/others.test.ts";
import { registerSecurityTests } from "./platform/security.test.ts";
import { registerServiceTests } from "./platform/service.test.ts";

before(async () => {
  if (!skip) await setUp();
});
after(tearDown);

registerFamilyTests();
registerServiceTests();
registerDomainTests();
registerSecurityTests();
registerOthersTests();
