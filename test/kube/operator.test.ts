// Runs the tests of clusters on one API server.

import "./operator/upgrade.test.ts";
import "./operator/check.test.ts";
import "./operator/plugin.test.ts";
import "./operator/spec.test.ts";
import "./operator/import.test.ts";
import "./operator/pod.test.ts";
import "./operator/runtime.test.ts";
import "./operator/life.test.ts";
import "./operator/loss.test.ts";
import "./operator/volume.test.ts";
import "./operator/scope.test.ts";
import "./operator/zones.test.ts";
import "./operator/tls.test.ts";
import "./operator/cert-manager.test.ts";
import "./operator/user.test.ts";
import "./operator/controller.test.ts";
