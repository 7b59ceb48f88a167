// Runs the tests of restores on one API server.

import "./restore/spec.test.ts";
import "./restore/controller.test.ts";
