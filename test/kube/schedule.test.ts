// Runs the tests of a schedule's copies, checks and encryption on one API server.

import "./schedule/storage-jobs.test.ts";
import "./schedule/encryption.test.ts";
