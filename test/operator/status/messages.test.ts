/** The layout of messages, and the rules that the models check on them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryChoice } from "../../../src/backup/standby/history-choice.ts";
import { noticeOf } from "../../../src/backup/standby/history-choice.ts";
import { reportFacts } from "../../../src/operator/cluster/observe/recovery/standby.ts";
import {
  advise,
  commandRemedy,
  editRemedy,
  explain,
  inResourceTerms,
} from "../../../src/operator/types/index.ts";
import { brokenRule } from "./message-rules.ts";

test("a message has one sentence, then its facts, then its choices with the safe one first", () => {
  const promote = commandRemedy("dr/a", ["promote"], "some writes");
  const wake = editRemedy({ "spec.paused": null });
  const { message, remedies } = explain(
    "The Job failed. It said\nno.",
    advise`To go on, ${promote}\nThen move the clients`,
    false,
    "Nothing was changed",
    advise`To wait, ${wake}`,
  );
  assert.deepEqual(message.split("\n"), [
    "The Job failed",
    "It said no.",
    "Nothing was changed.",
    "- To wait, remove spec.paused",
    "- To go on, accept the loss of some writes, and run kubectl quoin -n dr promote a",
    "  Then move the clients",
  ]);
  assert.deepEqual(remedies, [wake, promote]);
  assert.equal(brokenRule(message), undefined);
});

test("the models notice each broken rule", () => {
  for (const [message, rule] of [
    ["it is down. It stays down", /several sentences/],
    ["remove spec.paused: it is down", /gives advice/],
    ["it is down\nSet a to b (this loses c).", /outside a choice/],
    ["it is down\n- Set a (this loses c), or b (this loses d)", /share a line/],
    ["it is down\n- Set a to b (this loses c)\n- Wait", /loses nothing follows/],
  ] as const)
    assert.match(brokenRule(message) ?? "", rule);
});

test("a standby's report of another history is split into its cause and its choices", () => {
  const others = [{ id: "54c4", stretches: [] }];
  for (const [choice, ownId] of [
    [{ diverged: others, unrelated: [] }, "a1"],
    [{ diverged: [], unrelated: others }, undefined],
  ] as const) {
    const problem = inResourceTerms(noticeOf(choice as unknown as HistoryChoice, "a1") ?? "");
    const { otherHistory } = reportFacts({ state: "Following", problem });
    assert.deepEqual([otherHistory?.id, otherHistory?.ownId], ["54c4", ownId]);
    assert.match(otherHistory?.cause ?? "", /history 54c4\. The standby keeps its data\.$/);
  }
});
