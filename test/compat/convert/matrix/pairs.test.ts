import { otherCases } from "./cases.ts";
import { testCases } from "./story.ts";

testCases(otherCases());
