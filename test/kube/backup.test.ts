// Runs the tests of backups and deletions on one API server.

import "./backup/spec.test.ts";
import "./backup/schedule-spec.test.ts";
import "./backup/controller.test.ts";
import "./backup/protection.test.ts";
import "./backup/final-backup.test.ts";
// Last, because one of its tests deletes a definition.
import "./backup/helm.test.ts";
