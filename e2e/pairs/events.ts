// What can happen to a cluster, in the order in which it happens to each row of table.ts.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { KubeObject } from "../../src/operator/types/index.ts";
import {
  condition,
  on,
  secretField,
  TestCluster,
  TestS3,
  until,
  useNamespace,
} from "../rig/index.ts";
import { loseNamespace, restoreNamespace } from "./namespace.ts";
import { Subject } from "./subject.ts";
import { table } from "./table.ts";

interface ClusterEvent {
  /** Runs while the cluster serves. */
  readonly prepare?: (s: Subject) => Promise<void>;
  /** Runs while it is hibernated or has a change waiting, if its settings say so. */
  readonly cause: (s: Subject) => Promise<void>;
  /** Runs after a hibernated cluster was asked to wake. */
  readonly finish?: (s: Subject) => Promise<void>;
}

const bucket = "pairs";
const isHibernated = (s: Subject): boolean => s.settings.state === "hibernated";

async function backUp(s: Subject, name: string): Promise<string> {
  await s.backups.begin(name, { destination: s.s3.destination(bucket), verify: "Restore" });
  return (await s.backups.succeeded(name)).status?.artifact?.uri ?? "";
}

/** Deletes the volumes of the first members. With `isSudden` their pods go too. Returns their names. */
async function loseVolumes(s: Subject, count: number, isSudden: boolean): Promise<string[]> {
  const volumes = (await s.cluster.volumes()).slice(0, count);
  const names = volumes.map(({ metadata }) => metadata.labels?.["quoin.dev/member"] ?? "");
  await s.cluster.kubectl("delete", "pvc", ...volumes.map((v) => v.metadata.name), "--wait=false");
  const pods = names.map((name) => `${name}-0`);
  if (isSudden)
    await s.cluster.kubectl("delete", "pod", ...pods, "--ignore-not-found", "--grace-period=1");
  if (isHibernated(s)) {
    assert.equal(
      condition(await s.cluster.reaches("Degraded", "True"), "Degraded"),
      "True VolumeMissing",
    );
  }
  return names;
}

const restoreInPlace = (s: Subject, backup: string, name: string): Promise<string> =>
  s.plugin(
    "restore",
    s.cluster.name,
    `--backup=${backup}`,
    "--in-place",
    `--name=${name}`,
    "--wait",
  );

const uids = (objects: readonly KubeObject[]): unknown[] => objects.map((it) => it.metadata.uid);

/** What an event saw before its cause. */
let known: unknown[] = [];

const events: Record<string, ClusterEvent> = {
  "it is scaled": {
    cause: (s) => s.cluster.scale(s.replicas + 1),
    async finish(s) {
      await s.cluster.statusReaches(
        "one more voter",
        ({ members = [], joining }) =>
          !joining && members.filter((m) => m.healthy && !m.learner).length > s.replicas,
      );
      await s.cluster.scale(s.replicas);
    },
  },
  "a member is lost": {
    async cause(s) {
      // An only member can be saved only while its pod still runs.
      known = await loseVolumes(s, 1, s.replicas > 1);
    },
    async finish(s) {
      await s.cluster.statusReaches(
        "its replacement",
        ({ members = [], replacing }) =>
          !replacing &&
          members.length === s.replicas &&
          members.every((m) => m.healthy && !known.includes(m.name)),
      );
    },
  },
  "the members are restarted": {
    async prepare(s) {
      known = uids(await s.cluster.pods());
    },
    cause: (s) => s.cluster.patch({ restart: { requestedAt: new Date().toISOString() } }),
    async finish(s) {
      await s.cluster.statusReaches("the restart", ({ restart }) => restart?.phase === "Completed");
      assert.deepEqual(
        uids(await s.cluster.pods()).filter((uid) => known.includes(uid)),
        [],
      );
    },
  },
  "it is backed up": {
    async prepare(s) {
      await s.write("in the backup");
      if (!s.hasAuth) return;
      await s.defineUser("leaver");
      await s.cluster.kubectl("wait", "--for=condition=Ready", "--timeout=300s", "etcduser/leaver");
    },
    cause: (s) =>
      s.backups.begin("first", { destination: s.s3.destination(bucket), verify: "Restore" }),
    async finish(s) {
      assert.equal((await s.backups.succeeded("first")).status?.verified?.kind, "Restore");
    },
  },
  "it is restored in place, after a user has left and the password has changed": {
    async prepare(s) {
      await s.write("after the backup");
      if (!s.hasAuth) return;
      if (s.settings.auth === "password") await s.newPassword();
      await s.cluster.kubectl("delete", "etcduser/leaver");
      await s.cluster.statusReaches(
        "the user's removal",
        ({ auth }) => !auth?.users?.includes("leaver"),
      );
      await s.cluster.reaches("Degraded", "False");
    },
    async cause(s) {
      if (!isHibernated(s)) return;
      await s.restores.begin("too-early", s.cluster.name, {
        source: { backupRef: { name: "first" } },
      });
      await s.restores.reaches("too-early", "Rejected");
    },
    async finish(s) {
      await s.cluster.statusReaches("the members", ({ hibernation }) => hibernation === undefined);
      const printed = await restoreInPlace(s, "first", "v1.2-rollback");
      // The operator has deleted "leaver" again.
      assert.doesNotMatch(printed, /users without an EtcdUser/);
      const { auth } = (await s.cluster.get()).status ?? {};
      assert.deepEqual(auth?.deleted?.users, s.hasAuth ? ["leaver"] : undefined);
      assert.ok((await s.restores.get("v1.2-rollback")).status?.safetyBackup);
      s.value = "in the backup";
    },
  },
  "the quorum is lost": {
    prepare: (s) => s.write("before the loss"),
    async cause(s) {
      await loseVolumes(s, Math.ceil(s.replicas / 2), true);
    },
    async finish(s) {
      const isLeft = s.replicas > 1;
      const { status } = await s.cluster.statusReaches(
        "an incident",
        ({ incident }) => incident !== undefined && (incident.survivor !== undefined) === isLeft,
      );
      if (isLeft)
        await s.plugin("recover", s.cluster.name, `--incident=${status?.incident?.id}`, "--wait");
      else await restoreInPlace(s, "first", "disaster");
      if (!isLeft) s.value = "in the backup";
    },
  },
  "its objects come back without status": {
    async prepare(s) {
      const destination = s.s3.destination(bucket);
      await s.backups.makeSchedule("nightly", {
        destination,
        schedule: "0 3 1 1 *",
        immediate: true,
      });
      await s.backups.readiness("nightly", "True UpToDate");
      await s.restores.begin("failed", s.cluster.name, {
        source: { backupRef: { name: "first" } },
        cancel: true,
      });
      await s.restores.reaches("failed", "Failed");
      await s.write("newer than every backup");
      known = await records(s);
    },
    async cause(s) {
      await restoreNamespace(s.namespace);
      await s.cluster.patch({ bootstrap: { existingVolumes: "Adopt" } });
      if (isHibernated(s))
        await s.cluster.statusReaches(
          "the hibernation",
          (it) => it.hibernation?.phase === "Hibernated",
        );
    },
    async finish(s) {
      await s.backups.readiness("nightly", "True UpToDate");
      await until("the old results", async () => {
        assert.deepEqual(await records(s), known);
        return true;
      });
      await s.cluster.kubectl(
        "wait",
        "--for=condition=Ready",
        "--timeout=300s",
        "etcdbackupschedule/nightly",
      );
    },
  },
  "it is restored under another name, after the namespace is gone": {
    async prepare(s) {
      await s.write("in the last backup");
      known = [await backUp(s, "last")];
    },
    async cause(s) {
      await loseNamespace(s.namespace);
      s.cluster = new TestCluster(s.namespace, "other");
      const location = {
        ...s.s3.destination(bucket),
        key: String(known[0]).replace(`s3://${bucket}/`, ""),
      };
      const hibernation = { enabled: isHibernated(s) };
      await s.create({ bootstrap: { restore: { source: { location } } }, hibernation });
      await s.cluster.statusReaches(
        "the restore",
        ({ transition }) => transition?.phase === "Completed",
      );
    },
  },
};

/** What the backups, the restores and the application's Secret say. */
async function records(s: Subject): Promise<string[]> {
  const columns = ":.metadata.name,:.status.phase,:.status.artifact.uri,:.status.completionTime";
  const listed = await s.cluster.kubectl(
    "get",
    "etcdbackup,etcdrestore",
    `-o=custom-columns=${columns}`,
  );
  const key = s.settings.auth === "password" ? "password" : "tls.key";
  // A schedule that returns before its backups have their status takes one more of a restored cluster.
  const earlier = listed.replace(/^nightly-restored-.*\n/m, "").replace(/ +/g, " ");
  return [earlier, s.hasAuth ? await secretField(s.namespace, "app-credentials", key) : ""];
}

/** Registers a test for each event on the cluster of this row. */
export function testPairs(row: keyof typeof table): void {
  const namespace = useNamespace(`pairs-${row}`, async () => {
    s.s3 = await TestS3.start([bucket]);
    await s.create();
    await s.cluster.reaches("Ready", "True");
    await s.write("first");
  });
  const s = new Subject(namespace, table[row]);
  after(() => s.s3.stop());
  const { tls, auth, members, state } = s.settings;
  const settings = [tls, auth, members === 1 ? "one member" : `${members} members`, state]
    .filter(Boolean)
    .join(", ");
  for (const [title, { prepare, cause, finish }] of Object.entries(events)) {
    test(`${settings}: ${title}`, (t) =>
      on(s.cluster, async () => {
        await prepare?.(s);
        await s.hold();
        await cause(s);
        await s.wake();
        await finish?.(s);
        await s.check();
      })(t));
  }
}
