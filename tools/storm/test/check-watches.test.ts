// The storm's check of watches accepts correct sessions and names the guarantee that a session breaks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkWatches } from "../check-watches.ts";
import type { WatchMessage, WatchSession } from "../history.ts";
import { timelineOf } from "../timeline.ts";
import {
  a1,
  a2,
  b1,
  changes,
  events,
  finding,
  goodHistory,
  watchOfAll,
  written,
} from "./histories.ts";

const [at2, at3a, at3b, at4, at5, at6] = changes;
const progress = (revision: number): WatchMessage => ({ atMs: 9000, kind: "progress", revision });
const compacted = (revision: number): WatchMessage => ({ atMs: 9000, kind: "compacted", revision });

/** A session, and the revision of a compaction before it. */
type Case = [WatchSession, number?];

function check([session, revision]: Case): void {
  const history = goodHistory();
  history.watches.push(session);
  if (revision !== undefined) history.compactions.push({ revision, callMs: 100 });
  checkWatches(history, timelineOf(history.recorded));
}

const correct: Record<string, Case> = {
  "events in any batches": [watchOfAll(3, events(at3a, at3b, at4), progress(4), events(at5, at6))],
  "a watch of one key without previous values": [
    {
      ...watchOfAll(2, events(at2, written(a2)), progress(6)),
      span: { key: "a", isPrefix: false },
      wantsPrevious: false,
    },
  ],
  "a cancellation after a compaction": [watchOfAll(2, events(at2), compacted(4)), 4],
  "a missing previous value that is compacted": [watchOfAll(3, events(written(a2), at3b)), 3],
};

for (const [name, session] of Object.entries(correct)) {
  test(`checkWatches() accepts ${name}`, () => check(session));
}

const faults: Record<string, [RegExp, ...Case]> = {
  "two events that changed places": [/ordered/, watchOfAll(4, events(at5, at4))],
  "an event from before the start": [/ordered/, watchOfAll(4, events(at4), events(at2))],
  "progress that goes back": [/ordered/, watchOfAll(4, events(at4, at5), progress(4))],
  "a repeated event": [/unique/, watchOfAll(4, events(at4), events(at4))],
  "a missing event": [/reliable/, watchOfAll(4, events(at4, at6))],
  "a wrong value": [/reliable/, watchOfAll(2, events(written({ ...a1, value: "other" })))],
  "a revision in two responses": [/atomic/, watchOfAll(3, events(at3a), events(at3b))],
  "a late start": [/resumable/, watchOfAll(4, events(at5))],
  "an early start": [/resumable/, watchOfAll(5, events(at4, at5))],
  "a cancellation without a compaction": [/resumable/, watchOfAll(2, compacted(4)), 3],
  "a cancellation at the compact revision": [/resumable/, watchOfAll(4, compacted(4)), 4],
  "progress before its events": [/bookmarkable/, watchOfAll(4, progress(4), events(at4))],
  "progress beyond the store": [/bookmarkable/, watchOfAll(6, events(at6), progress(7))],
  "a wrong previous value": [/previous value/, watchOfAll(3, events(written(a2, b1), at3b)), 3],
  "a missing previous value": [/previous value/, watchOfAll(3, events(written(a2), at3b)), 2],
};

for (const [name, [text, ...session]] of Object.entries(faults)) {
  test(`checkWatches() reports ${name}`, () => {
    assert.throws(() => check(session), finding(new RegExp(`^watch: ${text.source}`)));
  });
}
