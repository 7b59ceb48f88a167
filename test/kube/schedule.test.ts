// Runs the tests of a schedule's copies, checks, encryption and archiver on one API server.

import "./schedule/storage-jobs.test.ts";
import "./schedule/encryption.test.ts";
import "./schedule/archiver.test.ts";
