// Runs the test files of TEST_GROUP in one process.

import { after, before, beforeEach } from "node:test";
import { pathToFileURL } from "node:url";

const files: string[] = JSON.parse(process.env["TEST_GROUP"]!);
process.argv[1] = files[0]!;

// The process ends with process.exit(), which would drop results that wait for a non-blocking pipe.
const stdout = process.stdout as unknown as { _handle?: { setBlocking?(on: boolean): void } };
stdout._handle?.setBlocking?.(true);

// Results are sent only in a turn of the event loop. Without one, the runner would time all tests as one.
// A test may mock the global function.
const inNextTurn = setImmediate;
beforeEach(() => new Promise((resolve) => inNextTurn(resolve)));
// An unhandled rejection of the last test is noticed only in such a turn, too.
after(() => new Promise((resolve) => inNextTurn(resolve)));

// With hooks but no test, node:test never ends. The runner reports this exit as a failure.
const exit = (): never => process.exit();
process.prependListener("beforeExit", exit);
beforeEach(() => void process.off("beforeExit", exit));

// The process ends with the last test that it knows, so no test may begin before all files are loaded.
const loaded = Promise.withResolvers<void>();
before(() => loaded.promise);
try {
  for (const file of files) await import(pathToFileURL(file).href);
  loaded.resolve();
} catch (error) {
  loaded.reject(error);
  throw error;
}
