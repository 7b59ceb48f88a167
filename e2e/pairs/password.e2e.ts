// Every event on one row of e2e/pairs/table.ts.

import { testPairs } from "./events.ts";

testPairs("password");
