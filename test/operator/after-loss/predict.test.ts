// Tests the prediction of a namespace's loss, and that each edit that it advises ends its problem.

import assert from "node:assert/strict";
import { test } from "node:test";
import { folderName } from "../../../src/operator/cluster/objects/index.ts";
import type { NamedSecret } from "../../../src/operator/cluster/observe/recovery/named-secrets.ts";
import type { LossFacts } from "../../../src/operator/cluster/plan/after-loss/types.ts";
import { predictLoss } from "../../../src/operator/cluster/plan/index.ts";
import type {
  BootstrapRestore,
  EtcdBackupSchedule,
  EtcdBackupScheduleSpec,
  EtcdClusterSpec,
  EtcdClusterStatus,
  RestoreSource,
  StoredStatus,
  Transition,
} from "../../../src/operator/types/index.ts";
import { ago, cluster, schedule } from "../backup/records.ts";
import { checkMessage } from "../status/message-rules.ts";

const bucket = (prefix: string) => ({ s3: { bucket: "b", prefix } });
const key = "shop/demo/20260101T000000Z-00000000.db.zst";

/** A schedule with a backup of so many hours ago. Without `stored`, it has stored nothing. */
function nightly(
  spec: Partial<EtcdBackupScheduleSpec> = {},
  stored: Partial<StoredStatus> | null = {},
  name = "nightly",
): EtcdBackupSchedule {
  const made = schedule(spec);
  const folder = folderName(made.spec.destination, "shop/demo");
  const state = { folder, time: ago(5), key, revision: 7, lineage: "lin", site: "here", ...stored };
  return { ...made, metadata: { ...made.metadata, name }, status: stored ? { stored: state } : {} };
}

function archiving(spec: Partial<EtcdBackupScheduleSpec> = {}): EtcdBackupSchedule {
  const made = schedule({ ...spec, continuous: {} });
  const folder = folderName(made.spec.destination, "shop/demo");
  const stored = {
    folder,
    history: "h1",
    lineage: "lin",
    encrypted: spec.encryption !== undefined,
  };
  return { ...made, status: { stored } };
}

interface Case extends Partial<Omit<LossFacts, "cluster">> {
  readonly spec?: Partial<EtcdClusterSpec>;
  readonly status?: EtcdClusterStatus;
}

const restoring = (more: Partial<BootstrapRestore> = {}): Partial<EtcdClusterSpec> => ({
  bootstrap: { restore: { source: {}, ifNoBackup: "StartEmpty", ...more } },
});
const from = (source: RestoreSource): Partial<EtcdClusterSpec> => ({
  bootstrap: { restore: { source } },
});

function factsOf({ spec = restoring(), status, ...rest }: Case): LossFacts {
  const base = cluster({ site: "here", ...status });
  const whole = { ...base, spec: { ...base.spec, ...spec } };
  return { cluster: whole, schedules: [nightly()], defaultImage: "quoin:dev", ...rest };
}

/** The outcome, the reason, and whether BackupReady would be False. */
function summary(facts: LossFacts): string {
  const { outcome, reason, message, problem } = predictLoss(facts);
  checkMessage({ message });
  checkMessage(problem ?? {});
  assert.ok(problem === undefined || problem.remedies.length > 0);
  return [outcome, reason, problem && "problem"].filter(Boolean).join(" ");
}

const secrets = (all: Record<string, NamedSecret>) => new Map(Object.entries(all));
const holding = (...keys: string[]): NamedSecret => ({
  kind: "Given",
  publicKeys: { identity: keys },
});
const withKey = { encryption: { identitySecretRef: { name: "key" } } };
const sealed = { encrypted: true, recipients: ["age1old"] };
const volume = { destination: { pvc: { claimName: "backups" } } };
const second = (hours: number, spec: Partial<EtcdBackupScheduleSpec> = {}) =>
  nightly(
    { destination: bucket("q"), ...spec },
    { time: ago(hours), revision: 12 - hours },
    "second",
  );
const inPlace: Transition = {
  kind: "Restore",
  request: "shop/undo/uid-1",
  token: "t",
  seed: "demo-a",
  phase: "Completed",
  phases: [{ phase: "Completed", startTime: ago(1) }],
};
const moved = nightly({ destination: bucket("new") }, { folder: "s3://b/p/shop/demo" });
const withLogin = {
  destination: { s3: { ...bucket("p").s3, credentialsSecretRef: { name: "s3" } } },
};
const confinement = { clusterIssuers: [], serviceTypes: [], importHosts: [] };
const issuerRef = { kind: "ClusterIssuer", name: "corp" };
const pair = { sides: ["shop/demo", "far/demo"], primary: "shop/demo" };
const leftover = "Waits LeftoverSource problem";

const cases: Record<string, readonly [Case, string]> = {
  "the README's manifest": [{}, "Newest"],
  "an archive": [{ schedules: [archiving()] }, "Newest"],
  "no schedule": [{ spec: {}, schedules: [] }, "Empty NoSchedule"],
  "a restore without a schedule": [{ schedules: [] }, "Waits NoSchedule"],
  "only a volume": [{ schedules: [nightly(volume)] }, "Waits OnlyVolumes"],
  "only a volume, and no bootstrap": [
    { spec: {}, schedules: [nightly(volume)] },
    "Empty OnlyVolumes",
  ],
  "a volume beside a bucket": [{ schedules: [nightly(), second(1, volume)] }, "Newest"],
  "no bootstrap": [{ spec: {} }, "Waits NoBootstrap"],
  "nothing stored": [{ schedules: [nightly({}, null)] }, "Empty NothingStored"],
  "Wait with nothing stored": [
    { spec: from({}), schedules: [nightly({}, null)] },
    "Waits NothingStored",
  ],
  "a restored cluster before its first backup": [
    {
      schedules: [nightly({}, null)],
      status: {
        clusterToken: "lin",
        transition: {
          kind: "Restore",
          request: "bootstrap/1",
          phase: "Completed",
          phases: [{ phase: "Growing", startTime: ago(1) }],
          token: "lin",
          seed: "demo-a",
          restore: { source: { location: { ...bucket("p"), key } } },
        },
      },
    },
    "Newest",
  ],
  "earlier data in a later schedule's folder": [
    {
      schedules: [nightly(), nightly({ destination: bucket("q") }, null, "second")],
      status: {
        guard: {
          surveys: [
            {
              uri: "s3://b/q/shop/demo",
              time: ago(1),
              job: "j",
              digest: "d",
              heads: [{ lineage: "earlier", revision: 3, time: ago(90), key }],
            },
          ],
        },
      },
    },
    "Waits AmbiguousSource problem",
  ],
  "the schedule's location": [{ spec: from({ location: bucket("p") }) }, "Newest"],
  "the schedule's name": [{ spec: from({ scheduleRef: { name: "nightly" } }) }, "Newest"],
  "the cluster's lineage": [
    { spec: from({ location: { ...bucket("p"), lineage: "lin" } }) },
    "Newest",
  ],
  "another location": [{ spec: from({ location: bucket("old") }) }, leftover],
  "another lineage": [{ spec: from({ location: { ...bucket("p"), lineage: "x" } }) }, leftover],
  "another cluster": [{ spec: from({ location: { ...bucket("p"), cluster: "a/b" } }) }, leftover],
  "a migration's key": [{ spec: from({ location: { ...bucket("p"), key: "etcd.db" } }) }, leftover],
  "a migration's key before the first backup": [
    {
      spec: from({ location: { ...bucket("p"), key: "etcd.db" } }),
      schedules: [nightly({}, null)],
    },
    "Older LeftoverSource problem",
  ],
  "the newest backup's key": [
    { spec: from({ location: { ...bucket("p"), key } }) },
    "Newest problem",
  ],
  "that key after a restore in place, whose safety backup does not count": [
    { spec: from({ location: { ...bucket("p"), key } }), status: { transition: inPlace } },
    "Newest problem",
  ],
  "a history": [{ spec: from({ history: "h0" }), schedules: [archiving()] }, leftover],
  "a target": [{ spec: from({ targetTime: ago(9) }), schedules: [archiving()] }, leftover],
  "a backupRef": [{ spec: from({ backupRef: { name: "one" } }) }, leftover],
  "a deleted schedule's name": [{ spec: from({ scheduleRef: { name: "gone" } }) }, leftover],
  "an import": [
    { spec: { bootstrap: { import: { endpoints: ["http://old:2379"] } } } },
    "Waits Import problem",
  ],
  "several schedules": [{ schedules: [nightly(), second(1)] }, "Newest"],
  "a location beside a newer schedule": [
    { spec: from({ location: bucket("p") }), schedules: [nightly(), second(1)] },
    leftover,
  ],
  "a location beside a schedule that will be newer": [
    { spec: from({ location: bucket("p") }), schedules: [nightly(), second(9)] },
    "Newest problem",
  ],
  "an archive's location beside a schedule": [
    { spec: from({ location: bucket("p") }), schedules: [archiving(), second(1)] },
    "Newest",
  ],
  "a new destination": [{ schedules: [moved] }, "Empty NewDestination"],
  "a new destination beside an older backup": [
    { schedules: [moved, second(9)] },
    "Older NewDestination",
  ],
  "a new destination, and the old location": [
    { spec: from({ location: bucket("p") }), schedules: [moved] },
    "Newest problem",
  ],
  "an older key in a former destination": [
    { spec: from({ location: { ...bucket("p"), key: "shop/demo/older" } }), schedules: [moved] },
    "Older LeftoverSource problem",
  ],
  "a target in a former destination, beside an older backup": [
    { spec: from({ location: bucket("p"), targetRevision: 6 }), schedules: [moved, second(9)] },
    "Older LeftoverSource problem",
  ],
  "one state, once with a key and once without": [
    { schedules: [nightly({ encryption: { recipients: ["age1old"] } }, sealed), second(5)] },
    "Newest",
  ],
  "only public keys": [
    { schedules: [nightly({ encryption: { recipients: ["age1old"] } }, sealed)] },
    "Waits PublicKeysOnly",
  ],
  "the schedule's key": [
    {
      schedules: [nightly(withKey, sealed)],
      secrets: secrets({ key: holding("age1new", "age1old") }),
    },
    "Newest",
  ],
  "a location that borrows the key": [
    {
      spec: from({ location: bucket("p") }),
      schedules: [nightly(withKey, sealed)],
      secrets: secrets({ key: holding("age1old") }),
    },
    "Newest",
  ],
  "a replaced key": [
    { schedules: [nightly(withKey, sealed)], secrets: secrets({ key: holding("age1new") }) },
    "Waits KeyMissing problem",
  ],
  "a restore's old key": [
    {
      spec: restoring({ encryption: { identitySecretRef: { name: "old" } } }),
      schedules: [archiving(withKey)],
      secrets: secrets({ key: holding("age1new"), old: holding("age1old") }),
    },
    "Waits KeyMissing problem",
  ],
  "removed encryption": [{ schedules: [nightly({}, sealed)] }, "Waits KeyMissing problem"],
  "a Secret that may not be read": [
    { schedules: [nightly(withKey, sealed)], secrets: secrets({}) },
    "Newest",
  ],
  "verify: None": [
    { schedules: [nightly({ verify: "None" }, { problem: "Unverified" })] },
    "Waits NotVerified problem",
  ],
  "missing credentials": [
    { schedules: [nightly(withLogin)], secrets: secrets({ s3: { kind: "Missing" } }) },
    "Waits SecretMissing problem",
  ],
  "a missing key": [
    { schedules: [nightly(withKey)], secrets: secrets({ key: { kind: "Missing" } }) },
    "Waits SecretMissing problem",
  ],
  "a missing certificate": [
    {
      spec: { tls: { peer: { mode: "Secret", secretRef: { name: "tls" } } } },
      secrets: secrets({ tls: { kind: "Missing" } }),
    },
    "Waits SecretMissing problem",
  ],
  "a generated password": [
    {
      spec: { auth: { secretRef: { name: "pw" } } },
      secrets: secrets({ pw: { kind: "Generated", owner: "EtcdUser root" } }),
    },
    "Waits SecretMissing problem",
  ],
  "an issuer that is not listed": [
    { spec: { tls: { client: { mode: "CertManager", issuerRef } } }, confinement },
    "Waits IssuerRefused problem",
  ],
  "a Service type that is not listed": [
    { spec: { ...restoring(), clientService: { type: "LoadBalancer" } }, confinement },
    "Newest problem",
  ],
  "an old image": [{ spec: { version: "0.15.0" } }, "Waits ImageTooOld problem"],
  "the previous release": [{ spec: { ...restoring(), version: "0.16.0" } }, "Newest"],
  "a second cluster in the folder": [
    { schedules: [nightly({}, { problem: "Ambiguous" })] },
    "Waits AmbiguousSource problem",
  ],
  "an unrelated cluster in a second folder": [
    { schedules: [second(1), nightly({ suspend: true }, { lineage: "earlier" })] },
    "Waits AmbiguousSource problem",
  ],
  "a rotated CA": [{ status: { site: "rotated" } }, "Waits DataOfOtherSite problem"],
  "a side of a pair": [{ spec: { pair }, schedules: [archiving()] }, "Newest"],
  "a promoted standby": [
    { spec: { bootstrap: { restore: { source: { location: bucket("q") }, standby: {} } } } },
    "Waits Standby problem",
  ],
};

for (const [name, [given, expected]] of Object.entries(cases))
  test(`${name} gives ${expected}`, () => assert.equal(summary(factsOf(given)), expected));

test("a prediction allows for data in a location of which no schedule reports", () => {
  const messageOf = (location: NonNullable<RestoreSource["location"]>): string =>
    predictLoss(factsOf({ spec: from({ location }), schedules: [] })).message;
  assert.match(messageOf(bucket("p")), /unless an earlier schedule/);
  assert.match(messageOf({ ...bucket("p"), key }), /at best/);
});

/** Sets or removes a field, and fills in the default of the CRD. */
function edit(facts: LossFacts, set: Readonly<Record<string, unknown>>): LossFacts {
  const edited = structuredClone(facts.cluster);
  for (const [path, value] of Object.entries(set)) {
    const names = path.split(".");
    const last = names.pop() ?? "";
    const parent = names.reduce((it: object, name): object => {
      if (!Object.hasOwn(it, name)) Reflect.set(it, name, {});
      return Reflect.get(it, name);
    }, edited);
    if (value === null) Reflect.deleteProperty(parent, last);
    else Reflect.set(parent, last, value);
  }
  const restore = edited.spec.bootstrap?.restore;
  if (restore !== undefined) Object.assign(restore, { source: {}, ...(restore as object) });
  return { ...facts, cluster: edited };
}

test("each advised edit ends its problem", () => {
  const mended = Object.entries(cases).flatMap(([name, [given]]) => {
    const facts = factsOf(given);
    const [remedy] = predictLoss(facts).problem?.remedies ?? [];
    return remedy?.kind === "Edit" ? [[name, summary(edit(facts, remedy.set))] as const] : [];
  });
  assert.ok(mended.length > 10);
  assert.deepEqual(
    mended.filter(([, result]) => result !== "Newest"),
    [
      ["a migration's key before the first backup", "Waits NothingStored"],
      ["a new destination, and the old location", "Waits NewDestination"],
      ["an older key in a former destination", "Waits NewDestination"],
      ["a target in a former destination, beside an older backup", "Older NewDestination"],
    ],
  );
});
