// Tests what `kubectl quoin status` says about backups and incidents.

import assert from "node:assert/strict";
import { test } from "node:test";
import type {
  EtcdBackup,
  EtcdBackupSchedule,
  EtcdCluster,
} from "../../src/operator/types/index.ts";
import { describeCluster } from "../../src/plugin/status/describe.ts";
import { after, formed } from "../operator/retire/rig.ts";
import { World } from "../operator/world.ts";

const wide = { output: "wide" };

const verifiedAt = (name: string, completionTime: string) =>
  ({
    metadata: { name },
    status: { phase: "Succeeded", completionTime, verified: { kind: "Checksum" } },
  }) as EtcdBackup;

test("a damaged backup and a failed copy are shown, and the backup does not count as verified", () => {
  const conditions = [
    { type: "BackupReady", status: "True", reason: "UpToDate", message: "all is well" },
    { type: "Stalled", status: "False", reason: "Scheduled", message: "all is well" },
    { type: "BackupsIntact", status: "False", reason: "BackupDamaged", message: "one is damaged" },
    { type: "Copied", status: "False", reason: "CopyFailed", message: "no such bucket" },
  ];
  const schedule = {
    metadata: { name: "daily" },
    spec: { schedule: "@daily" },
    status: { conditions, suspectBackups: ["second"] },
  } as unknown as EtcdBackupSchedule;
  const view = {
    cluster: new World("a", { replicas: 1, storage: { size: "1Gi" } }).cluster,
    schedules: [schedule],
    backups: [
      verifiedAt("second", "2026-01-01T00:00:50Z"),
      verifiedAt("first", "2026-01-01T00:00:20Z"),
    ],
    restores: [],
  };
  const text = describeCluster(view, Date.parse("2026-01-01T00:01:00Z"));
  assert.match(
    text,
    /BackupDamaged in schedule daily: one is damaged\n.*backup-damaged.*\n.*CopyFailed in schedule daily: no such bucket/,
  );
  assert.doesNotMatch(text, /all is well/);
  assert.match(text, /second: Succeeded, SUSPECT\n.*first: Succeeded, verified/);
  const all = describeCluster(view, Date.parse("2026-01-01T00:01:00Z"), wide);
  assert.match(all, /second .* SUSPECT.*the newest verified is 40s old/s);
});

test("an archive shows its window, gaps and proof, and a standby its position", () => {
  const at = (minute: number): string => `2026-01-01T00:0${minute}:00Z`;
  const archive = {
    firstRestorableTime: at(0),
    lastRestorableTime: at(4),
    completeTime: at(5),
    lagSeconds: 3,
    gaps: [{ from: at(1), to: at(2), cause: "FellBehind" }],
    unproven: "NoPrivateKey",
  };
  const schedule = { metadata: { name: "daily" }, spec: {}, status: { archive } };
  const { cluster } = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  const standby = { state: "Following", replayedTime: at(4), growsUntil: at(7) } as const;
  const view = {
    cluster: { ...cluster, status: { standby } },
    schedules: [schedule as unknown as EtcdBackupSchedule],
    backups: [],
    restores: [],
  };
  const text = describeCluster(view, Date.parse(at(5)), wide);
  assert.match(
    describeCluster(view, Date.parse(at(5))),
    /Restorable +\S+00:02:00Z to \S+00:05:00Z, 3s behind; -o wide/,
  );
  assert.match(
    text,
    /Restorable +\S+00:00:00Z to \S+00:01:00Z\n +Gap .*FellBehind.*\n +Restorable +\S+00:02:00Z to \S+00:05:00Z, 3s behind\n +Proven +none/,
  );
  assert.match(text, /: Following\n +Replayed to +\S+00:04:00Z, 60s ago.*counts as alive until/s);
  // The operator reads the standby's log only now and then, so the time alone shows no silence.
  for (const [more, printed] of [
    [{}, /Source +not known/],
    [{ source: "Live" }, /Source +alive/],
    [{ source: "Silent" }, /Source +silent/],
  ] as const) {
    const later = {
      ...view,
      cluster: { ...cluster, status: { standby: { ...standby, ...more } } },
    };
    assert.match(describeCluster(later, Date.parse(at(8))), printed);
  }
});

test("an archive without a base of this cluster does not count as restorable", () => {
  const archive = { firstRestorableTime: "then", lastRestorableTime: "later", proven: {} };
  const schedule = { metadata: { name: "daily" }, spec: {}, status: { archive } };
  const { cluster } = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  const schedules = [schedule as unknown as EtcdBackupSchedule];
  assert.match(
    describeCluster({ cluster, schedules, backups: [], restores: [] }, 0, wide),
    /Restorable +nothing yet\n +Also stored +then to later.*another cluster\n +Proven +nothing yet/,
  );
});

test("an incident's message is shown once, also beside a cause", (t) => {
  const world = formed();
  for (const name of [...world.pods.keys()].slice(1)) {
    world.volumes.delete(name);
    world.pods.delete(name);
  }
  after(world, 600);
  const observe = world.observe.bind(world);
  for (const podFault of [undefined, { reason: "MemberEvicted", message: "evicted" }]) {
    t.mock.method(world, "observe", () => ({ ...observe(), podFault }));
    after(world, 600);
    const { cluster, nowMs } = world;
    const text = describeCluster({ cluster, schedules: [], backups: [], restores: [] }, nowMs);
    const indented = cluster.status!.incident!.message.replaceAll("\n", `\n${" ".repeat(15)}`);
    assert.equal(text.split(indented).length, 2, text);
    assert.equal(text.split("so writes fail").length, 2, text);
    assert.equal(text.match(/^ *MEMBER /gm)?.length, 1, text);
    assert.equal(text.match(/quorumRecovery/g)?.length, 1, text);
    assert.match(text, /^.*\n {2}CRITICAL +QuorumLost: .*NO \(Answering\).*NO \(Destroyed\)/s);
    assert.doesNotMatch(text, /Available|Progressing|Degraded|Ready|Doing/);
    assert.doesNotMatch(text, /bring back the Stopped/, "no such member is left");
  }
});

test("a side whose step has begun is not told to wait for another one", () => {
  const { cluster, nowMs } = formed();
  const shown = (spec: object, status: object): string => {
    const side = {
      ...cluster,
      metadata: { namespace: "dr", name: "a" },
      spec: { ...cluster.spec, pair: { sides: ["shop/a", "dr/a"], primary: "dr/a", ...spec } },
      status: { clusterToken: "0123456789", ...status },
    } as EtcdCluster;
    return describeCluster({ cluster: side, schedules: [], backups: [], restores: [] }, nowMs);
  };
  const standby = { standby: { state: "Failing" } };
  assert.match(shown({}, standby), /Takes over/);
  assert.doesNotMatch(shown({ consent: "promote-01234567" }, standby), /Takes over/);
  const conditions = [
    { type: "Superseded", status: "True", reason: "SuccessorFound", message: "" },
  ];
  assert.match(shown({}, { conditions }), /if you run/);
  assert.doesNotMatch(shown({}, { conditions, demotion: { phase: "BackingUp" } }), /if you run/);
});
