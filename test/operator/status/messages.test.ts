/** The layout of messages, and the rules that the models check on them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withClusterProblem } from "../../../src/operator/restore/plan/types.ts";
import {
  advise,
  commandRemedy,
  editRemedy,
  explain,
  manualRemedy,
  prefixed,
  render,
  withCause,
  withLines,
  withoutChoices,
} from "../../../src/operator/types/index.ts";
import { describeCluster } from "../../../src/plugin/status/describe.ts";
import * as records from "../backup/records.ts";
import { planSchedule } from "./checked-plans.ts";
import { brokenRule } from "./message-rules.ts";

test("a message has one sentence, then its facts, then its choices with the safe one first", () => {
  const promote = commandRemedy("dr/a", ["promote"], "some writes");
  const wake = editRemedy({ "spec.paused": null });
  const { message, remedies } = explain(
    "The Job failed.",
    "It said no",
    advise`To go on, ${promote}\nThen move the clients`,
    false,
    "Nothing was changed",
    advise`To wait, ${wake}`,
  );
  assert.deepEqual(render(message).split("\n"), [
    "The Job failed",
    "It said no.",
    "Nothing was changed.",
    "- To wait, remove spec.paused",
    "- To go on, accept the loss of some writes, and run kubectl quoin -n dr promote a",
    "  Then move the clients",
  ]);
  assert.deepEqual(remedies, [wake, promote]);
  assert.equal(brokenRule(render(message)), undefined);
});

test("lines that are added to a message take their places in it", () => {
  const drop = editRemedy({ "spec.a": null }, "some writes");
  const { message: finished } = explain("it is down", "Nothing was changed", advise`Or ${drop}`);
  const { message } = explain(finished, advise`To go on, wait\nThen look`, "It is paused");
  assert.deepEqual(render(message).split("\n"), [
    "it is down",
    "Nothing was changed.",
    "It is paused.",
    "- To go on, wait",
    "  Then look",
    "- Or remove spec.a (this loses some writes)",
  ]);
});

test("the order of the choices follows what they lose, whatever their words are", () => {
  const erase = manualRemedy("erase it", "everything");
  const wait = manualRemedy("wait");
  const { message, remedies } = explain(
    "it is down",
    { message: "Tidy up", remedies: [erase] },
    { message: "Do not accept the loss of anything (this loses nothing)", remedies: [wait] },
  );
  assert.deepEqual(remedies, [wait, erase]);
  assert.match(render(message), /\n- Do not accept.*\n- Tidy up$/);
});

test("a stored message is shown as it is, and a quoted one offers no choice", () => {
  const stored = "it is down. Really\nIt was up.\n- Or drop it (this loses all)\n  Then look";
  assert.equal(render(stored), stored);
  assert.equal(
    render(withLines(prefixed("b: ", stored), "It is paused")),
    "b: it is down. Really\nIt was up.\nIt is paused.\n- Or drop it (this loses all)\n  Then look",
  );
  const quoting = explain(withCause("the backup has failed", stored));
  assert.deepEqual(quoting.remedies, []);
  assert.doesNotMatch(render(quoting.message), /^- /m);
  assert.match(render(quoting.message), /^Cause: it is down\. Really\n {2}It was up\.$/m);
});

test("a stored message that is taken over again and again stays the same", () => {
  const stored = render(
    withLines("it is down", "It said:\n- no\n\n  never", "It was up", advise`Wait\nThen look`),
  );
  assert.equal(render(withLines(stored)), stored);
  assert.equal(
    render(withoutChoices(stored)),
    "it is down\nIt said:\n  - no\n  \n    never\nIt was up.",
  );
});

test("a restore that waits shows the cause of its cluster's problem, without the choices", () => {
  const message = "seed Job a does not start\nUnschedulable: no node fits.\n- Change spec.pod";
  const conditions = [{ type: "Degraded", status: "True", reason: "SeedJobStuck", message }];
  const cluster = { ...records.cluster(), status: { conditions } } as never;
  const shown = render(withClusterProblem("restoring", cluster));
  assert.match(shown, /reports SeedJobStuck: seed Job a does not start\.\nUnschedulable: /);
  assert.doesNotMatch(shown, /spec\.pod/);
});

test("the plugin leaves a schedule's command to copy, and shows a pod's escape codes as text", () => {
  const owner = { apiVersion: "v1", kind: "x", name: "nightly", uid: "s-uid", controller: true };
  const metadata = { name: "nightly-backup", ownerReferences: [owner] };
  const failed = records.backup({}, { phase: "Failed", message: "it said \x1b[2J" });
  const observed = records.observedSchedule({ cronJob: { metadata } as never, backups: [failed] });
  const schedule = { ...observed.schedule, status: planSchedule(observed).status };
  const view = { cluster: records.cluster(), schedules: [schedule], backups: [], restores: [] };
  const shown = describeCluster(view, records.nowMs);
  assert.match(shown, /NeverBackedUp in schedule nightly: /);
  assert.match(shown, /--from=cronjob\/nightly-backup \S+ \+%s\)\n +what to do /);
  assert.match(shown, /it said \\x1b\[2J/);
});

test("the models notice each broken rule", () => {
  for (const [message, rule] of [
    ["it is down. It stays down", /several sentences/],
    ["remove spec.paused: it is down", /gives advice/],
    ["it is down\nSet a to b (this loses c).", /outside a choice/],
    ["it is down\n- Set a (this loses c), or b (this loses d)", /share a line/],
    ["it is down\n- Set a to b (this loses c)\n- Wait", /loses nothing follows/],
    ["it is down; raise the limit", /gives advice/],
    ["it is down\n- Wait\nIt is paused.", /fact follows/],
    ["it is down\n- To go on, delete its volume", /what is lost/],
    ["it is down\n- Wait\n- Wait", /twice/],
  ] as const)
    assert.match(brokenRule(message) ?? "", rule);
});
