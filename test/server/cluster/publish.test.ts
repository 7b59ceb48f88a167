import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../rigs/until.ts";
import { emptyCluster } from "../../../src/core/membership/index.ts";
import { MessageType } from "../../../src/core/raft/index.ts";
import { index, memberId } from "../../../src/core/types.ts";
import { EtcdError, quoinpb } from "../../../src/proto/index.ts";
import { Publisher } from "../../../src/server/cluster/publish.ts";
import { TestCluster } from "../cluster.ts";
import { memberOptions, memberPorts, put, tempDir } from "../rig.ts";

/** A publisher whose proposals and timers the test answers and fires. */
function newPublisher(hasLeader = () => true, newLabelKey?: string) {
  const proposed: ((error: EtcdError | undefined) => void)[] = [];
  const timers: { readonly ms: number; readonly f: () => void; isOver: boolean }[] = [];
  const { clock, logger, faults } = memberPorts();
  const cluster = emptyCluster();
  const identity = quoinpb.newIdentity({ id: "agreed" });
  const publisher = new Publisher({
    logger,
    faults,
    hasLeader,
    cluster,
    self: memberId(1n),
    options: memberOptions("none"),
    meta: () => ({ appliedIndex: index(9), identity }),
    newId: "new",
    newLabelKey,
    clock: {
      ...clock,
      after: (ms, f) => {
        const timer = { ms, f, isOver: false };
        timers.push(timer);
        return () => {
          timer.isOver = true;
        };
      },
    },
    propose: (_, reply) => proposed.push(reply),
  });
  return { publisher, proposed, timers, cluster, identity };
}

test("whenReady() calls back once the member is published, at once if it is", () => {
  const { publisher, proposed, timers } = newPublisher();
  const called: string[] = [];
  publisher.whenReady(() => called.push("early"));
  publisher.publish();
  proposed.shift()?.(new EtcdError("Timeout"));
  assert.equal(called.join(), "");
  timers.shift()?.f();
  proposed.shift()?.(undefined);
  assert.equal(called.join(), "early");
  publisher.whenReady(() => called.push("late"));
  assert.equal(called.join(), "early,late");
});

test("publish() says it again when the first word may be lost, and stops once one is known", () => {
  const { publisher, proposed, timers } = newPublisher();
  publisher.publish();
  publisher.publish();
  assert.equal(proposed.length, 1);
  timers[0]?.f();
  timers[1]?.f();
  assert.equal(proposed.length, 3);
  assert.deepEqual(
    timers.map((timer) => timer.ms),
    [500, 1000, 2000],
  );
  proposed[1]?.(undefined);
  assert.ok(publisher.isReady);
  assert.ok(timers[2]?.isOver);
  publisher.publish();
  assert.equal(proposed.length, 3);
});

test("publish() proposes nothing without a leader", () => {
  let hasLeader = true;
  const { publisher, proposed, timers } = newPublisher(() => hasLeader);
  publisher.publish();
  hasLeader = false;
  timers[0]?.f();
  publisher.publish();
  assert.equal(proposed.length, 1);
  hasLeader = true;
  publisher.publish();
  assert.equal(proposed.length, 2);
});

test("publish() does not pause after a proposal that the member itself refused", () => {
  const { publisher, proposed, timers } = newPublisher();
  publisher.publish();
  proposed.shift()?.(new EtcdError("RequestTooManyRequests"));
  publisher.publish();
  assert.equal(proposed.length, 1);
  assert.deepEqual(
    timers.map(({ ms, isOver }) => [ms, isOver]),
    [
      [500, true],
      [500, false],
    ],
  );
});

test("a lone member is ready only once its record says that this start was not forced", () => {
  const { publisher, proposed, cluster, identity } = newPublisher();
  const self = { id: memberId(1n), name: "one", peerURLs: [], clientURLs: [], isLearner: false };
  cluster.replace({ ...cluster.state(), members: [self] });
  // The first claim loses against that of the last start, which was killed before it stored it.
  for (const isForced of [true, false]) {
    publisher.publish();
    identity.isForced = isForced;
    proposed.shift()!(undefined);
    assert.equal(publisher.isReady, !isForced);
  }
});

test("a member publishes again until the data has a label key", () => {
  const { publisher, proposed, identity } = newPublisher(() => true, "new");
  for (const labelKey of ["", "agreed"]) {
    publisher.publish();
    identity.labelKey = labelKey;
    proposed.shift()!(undefined);
    assert.equal(publisher.isReady, labelKey !== "");
  }
});

test("a restarted member is ready only once it has applied what it missed", async () => {
  await using dir = await tempDir();
  await using cluster = new TestCluster(dir.path, { snapshotCount: 1000 });
  const members = await cluster.form(3);
  const leader = await until("a leader", () => members.find((m) => m.isLeader));
  const away = members.find((m) => m !== leader);
  assert(away);
  await cluster.stop(away);
  const missed = await put(leader, "missed", "v");
  // It hears the leader's heartbeats, and gets no entry until it has asked twice to be published.
  let asked = 0;
  cluster.wires.delivers = (m) => {
    if (m.from === away.id && m.type === MessageType.MsgProp) asked++;
    return m.to !== away.id || m.type !== MessageType.MsgApp || asked >= 2;
  };
  const back = await cluster.start(members.indexOf(away) + 1, [1, 2, 3], "existing");
  const seen = await new Promise((resolve) => back.whenReady(() => resolve(back.kv.revision)));
  assert.equal(seen, missed);
});
