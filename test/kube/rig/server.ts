// Importing this file starts an API server before the first test, and stops it after the last.
// A module is loaded once, so all files that one process imports share the server.

import { after, before } from "node:test";
import { setUp, skip, tearDown } from "../../../rigs/kube/environment.ts";

/** A file adds its steps while it is loaded. They run before install.yaml is applied. */
export const beforeInstall: (() => Promise<void>)[] = [];

before(async () => {
  if (!skip) await setUp(beforeInstall);
});
after(tearDown);
