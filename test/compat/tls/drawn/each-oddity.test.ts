// The comparison of handshakes.test.ts, with every oddity once instead of drawn ones.

import { test } from "node:test";
import { singleCases } from "./cases.ts";
import { assertAgreement, needsOracles } from "./rig.ts";

test("each oddity ends as with Go or with the release", needsOracles, (t) =>
  assertAgreement(t, singleCases),
);
