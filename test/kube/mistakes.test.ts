// Runs the tests of common mistakes with a running cluster on one API server.

import "./mistakes/edit.test.ts";
import "./mistakes/growth.test.ts";
import "./operator/sizes.test.ts";
import "./operator/tenants.test.ts";
import "./operator/untrusted.test.ts";
import "./mistakes/cause.test.ts";
import "./mistakes/orphan.test.ts";
import "./mistakes/claim.test.ts";
import "./mistakes/idle.test.ts";
import "./mistakes/definition.test.ts";
