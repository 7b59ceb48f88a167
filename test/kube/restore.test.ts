// Runs the tests of restores on one API server.

import "./restore/spec.test.ts";
import "./restore/controller.test.ts";
import "./restore/look-up.test.ts";
import "./restore/plugin.test.ts";
import "./restore/archive.test.ts";
import "./restore/handover.test.ts";
import "./restore/first-day.test.ts";
