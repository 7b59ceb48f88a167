// The newest Patroni, with the default kind of token.

import { test } from "node:test";
import { runTroubles, testOptions } from "./troubles.ts";

// A token expires at each member where it is not used. So Patroni must log in again when it moves.
const tokenFlag = (): string => "--auth-token-ttl=20";

test("PyPI's Patroni keeps its primary", testOptions, (t) =>
  runTroubles(t, { source: "pypi", tokenFlag }),
);
