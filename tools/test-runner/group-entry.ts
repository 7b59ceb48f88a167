// Runs the test files of TEST_GROUP in one process.

import { before, beforeEach } from "node:test";
import { pathToFileURL } from "node:url";

// Results are sent only in a turn of the event loop. Without one, the runner would time all tests as one.
// A test may mock the global function.
const inNextTurn = setImmediate;
beforeEach(() => new Promise((resolve) => inNextTurn(resolve)));

// The process ends with the last test that it knows, so no test may begin before all files are loaded.
const loaded = Promise.withResolvers<void>();
before(() => loaded.promise);
try {
  for (const file of JSON.parse(process.env["TEST_GROUP"]!)) await import(pathToFileURL(file).href);
  loaded.resolve();
} catch (error) {
  loaded.reject(error);
  throw error;
}
