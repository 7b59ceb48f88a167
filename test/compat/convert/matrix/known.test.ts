import { knownCases } from "./cases.ts";
import { testCases } from "./story.ts";

testCases(knownCases);
