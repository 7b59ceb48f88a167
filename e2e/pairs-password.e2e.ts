// Every event on one row of e2e/pairs/table.ts.

import { testPairs } from "./pairs/events.ts";

testPairs("password");
