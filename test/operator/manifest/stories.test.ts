// Plays the fixed stories, and one seed twice.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { Model, report } from "./search.ts";

const model = new Model();
after(() => model[Symbol.asyncDispose]());

const stories = {
  "added-encryption": "a cluster whose schedule got a key comes back without a person",
  "moved-prefix": "a cluster whose schedule got another prefix waits, and then has the newest data",
  "leftover-key": "a key that stayed in Git does not bring back the data of 90 days ago",
  "no-bootstrap": "a cluster without bootstrap does not start empty beside its backups",
  staging: "a copy in another Kubernetes needs a consent, deletes nothing, and replaces nothing",
  "silent-original": "a copy deletes no backup of an original that has paused for days",
  "leftover-restore":
    "an EtcdRestore with an old key does not hide newer data after an empty start",
  "old-consent": "a consent that stayed in Git does not act next year",
  "late-lender": "a restore that has begun gets the key of a schedule that comes later",
  "continued-line": "a site takes an earlier state of a line that it has continued unasked",
  "no-site": "data without a site is restored with a warning",
  "second-loss": "a second loss repeats neither revisions nor an EtcdRestore",
};

for (const [story, title] of Object.entries(stories)) {
  test(title, async () => {
    const outcome = await model.run(story);
    assert.ok(outcome.failure === undefined, report(outcome));
  });
}

test("a seed keeps the rules, and always gives the same run", async () => {
  const outcome = await model.run("5");
  assert.ok(outcome.failure === undefined, report(outcome));
  assert.equal((await model.run("5")).hash, outcome.hash);
});
