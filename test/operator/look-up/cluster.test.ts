// Tests a spec.bootstrap.restore that searches its storage.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOptions } from "../../../rigs/storage/backup-options.ts";
import type { JobReport } from "../../../src/backup/index.ts";
import { messageField } from "../../../src/backup/report.ts";
import { listCommand, option, say, variant, withCandidates } from "../../../src/backup/wording.ts";
import { annotationTemplate, buildLookUpJob } from "../../../src/operator/cluster/objects/index.ts";
import type {
  Observed,
  ObservedStandaloneJob,
} from "../../../src/operator/cluster/observe/index.ts";
import type { Step } from "../../../src/operator/cluster/plan/index.ts";
import { conditionOf, type EtcdClusterSpec } from "../../../src/operator/types/index.ts";
import { cluster, failure, manifest, oldRefusal, success } from "../backup/records.ts";
import { playRestore } from "../recovery/restores.ts";
import { reconcile, run } from "../story.ts";
import { World } from "../world.ts";

const storage = { s3: { bucket: "b" } };
const search = { storage, command: ["newest", "--cluster=ns/a"] };
const empty: JobReport = { outcome: "Succeeded", message: "Nothing.", empty: true, seconds: {} };
const found = success({ lineage: "second", ancestors: ["sibling", "first"] });

/** A world whose look-up Jobs end as `result` says. */
class SearchingWorld extends World {
  result: Partial<ObservedStandaloneJob> = {};
  job: ObservedStandaloneJob | undefined;
  lookUps = 0;

  constructor(ifNoBackup: "Wait" | "StartEmpty", more: Partial<EtcdClusterSpec> = {}) {
    const restore = { source: { location: storage }, ifNoBackup, revisionBump: 0 };
    const bootstrap = { existingVolumes: "Adopt", restore } as const;
    super("a", { replicas: 1, storage: { size: "1Gi" }, bootstrap, ...more });
    this.bootstrapSource = { kind: "search", search };
    this.restoredManifest = manifest({ lineage: "second", ancestors: ["first"] });
  }

  override observe(): Observed {
    return { ...super.observe(), lookUpJob: this.job };
  }

  override act(step: Step, version?: string): void {
    if (step.kind === "create" && step.object.metadata.name.startsWith("look-up-")) {
      const { name, annotations } = step.object.metadata;
      const made = { name, uid: `look-up-${++this.lookUps}`, controlled: true, deleting: false };
      const digest = annotations?.[annotationTemplate] ?? "";
      this.job = { ...made, digest, state: "running", idleMs: 0, ...this.result };
    } else if (step.kind === "delete" && step.uid === this.job?.uid) this.job = undefined;
    else super.act(step, version);
  }

  get problem(): string {
    const degraded = conditionOf(this.cluster, "Degraded");
    return degraded?.status === "True" ? `${degraded.reason} ${degraded.message}` : "";
  }
}

const tls = { client: { mode: "Operator" }, peer: { mode: "Operator" } } as const;

test("an empty storage starts an empty cluster once, and a later backup changes nothing", () => {
  const world = new SearchingWorld("StartEmpty", { tls });
  world.result = { state: "complete", report: empty };
  run(world);
  const { status } = world.cluster;
  assert.deepEqual(
    [status?.bootstrapped, status?.transition, world.job],
    [true, undefined, undefined],
  );
  world.result = { state: "complete", report: found };
  assert.deepEqual([run(world), world.lookUps], [[], 1]);
});

test("a source that changes before the seed is filled is searched again", () => {
  const world = new SearchingWorld("StartEmpty");
  world.result = { state: "complete", report: empty };
  for (let i = 0; i < 50 && world.volumes.size === 0; i++) reconcile(world);
  assert.ok(world.cluster.status?.startedEmpty);
  const restore = { source: { location: { ...storage, cluster: "old/a" } }, revisionBump: 0 };
  world.cluster = { ...world.cluster, spec: { ...world.cluster.spec, bootstrap: { restore } } };
  world.result = { report: found };
  run(world);
  const { transition, startedEmpty } = world.cluster.status ?? {};
  assert.deepEqual([transition?.phase, startedEmpty], ["Completed", undefined]);
});

test("a repeated lookup names a refused pod once", (t) => {
  const world = new SearchingWorld("Wait");
  world.result = { report: failure("DestinationUnreachable") };
  run(world);
  const observe = world.observe.bind(world);
  const podFault = { reason: "PodRefused", message: "over quota" };
  t.mock.method(world, "observe", () => ({ ...observe(), podFault }));
  world.result = {};
  world.job = undefined;
  for (let i = 0; i < 3; i++) reconcile(world);
  assert.match(
    world.problem,
    /^RestoreSourceMissing ((?!over quota).)*Unreachable((?!over quota).)*over quota\.$/s,
  );
});

test("no error, lost report or old result starts an empty cluster", () => {
  const { empty: _, ...unknown } = empty;
  const tooOld = oldRefusal('unknown command "newest"');
  const choose = say`Choose one (${option("lineage")}).`;
  const ambiguous = { ...failure("AmbiguousSource"), ...messageField(choose) };
  const keyless = {
    ...failure("KeyMissing"),
    ...messageField(say`Add it to the Secret${variant(", or to --identity-file")}.`),
  };
  const cases: [Partial<ObservedStandaloneJob>, RegExp][] = [
    [{}, /^$/],
    [
      { report: failure("DestinationUnreachable") },
      /^RestoreSourceMissing DestinationUnreachable: /,
    ],
    [{ report: { ...failure("NoVerifiedBackup"), empty: true } }, /NoVerifiedBackup: /],
    [{ report: ambiguous }, /AmbiguousSource: .*source.location.lineage/s],
    [{ report: keyless }, /KeyMissing: .*Add it to the Secret\.\n/s],
    [{ report: tooOld }, /ImageTooOld: .*spec.version/s],
    [{ stuck: "ImagePullBackOff" }, /cannot search s3:\/\/b: ImagePullBackOff/],
    [{ state: "complete" }, /ended without a result/],
    [{ state: "complete", report: unknown }, /ended without a result/],
    [{ state: "failed" }, /ended without a result/],
    [{ state: "complete", report: empty, idleMs: 60_000 }, /^$/],
    [{ state: "complete", report: empty, digest: "of another spec" }, /^$/],
  ];
  for (const [result, problem] of cases) {
    const world = new SearchingWorld("StartEmpty");
    world.result = result;
    run(world, [], 20);
    assert.match(world.problem, problem);
    assert.deepEqual([world.volumes.size, world.cluster.status?.startedEmpty], [0, undefined]);
  }
});

test("a refusal names fields and the plugin's command, and starts no empty cluster", () => {
  const text = withCandidates(say`See ${listCommand}.`, [
    say`${option("cluster", "dr/a")} has its writes`,
    say`${option("key", "a/b --history=c.db")} has the state before`,
  ]);
  const world = new SearchingWorld("StartEmpty");
  const report = { ...failure("AmbiguousSource"), ...messageField(text) };
  world.result = { state: "failed", report };
  run(world);
  const said = [
    "See kubectl quoin backup list.",
    "Nothing was restored; spec.bootstrap.restore may be changed.",
    "- source.location.cluster: dr/a has its writes",
    "- source.location.key: a/b --history=c.db has the state before",
  ].join("\n");
  assert.ok(world.problem.includes(said), world.problem);
  assert.deepEqual([world.volumes.size, world.cluster.status?.startedEmpty], [0, undefined]);
});

test("the warnings of the lookup and of the seed Job become Events, and the last message has each once", () => {
  for (const ofSeed of ["Cannot list.", "The base is unproven."]) {
    const world = new SearchingWorld("Wait");
    world.result = { report: { ...found, warning: "Cannot list." } };
    world.restoreWarning = ofSeed;
    const warnings = Array.from({ length: 60 }, () => {
      const { step, warning } = reconcile(world).plan;
      if (step === undefined) world.tick();
      return warning?.message ?? [];
    });
    assert.deepEqual(warnings.flat(), ["Cannot list.", ofSeed]);
    const notes = [...new Set(["Cannot list", ofSeed.slice(0, -1)])].join(".\n");
    const { message = "" } = world.cluster.status?.transition ?? {};
    assert.ok(message.endsWith(`the same on all\n${notes}.`), message);
  }
});

test("with Wait the lookup is repeated each minute, and the cluster stays Degraded meanwhile", () => {
  const world = new SearchingWorld("Wait");
  world.result = { state: "complete", report: empty };
  run(world);
  const { problem, job } = world;
  assert.match(problem, /^RestoreSourceMissing NoVerifiedBackup: Nothing/);
  assert.ok(job && world.lookUps === 1);
  world.job = { ...job, idleMs: 60_000 };
  world.result = {};
  run(world);
  assert.deepEqual([world.lookUps, world.problem], [2, problem]);
  world.job = { ...job, report: found };
  run(world);
  assert.deepEqual([world.cluster.status?.transition?.phase, world.problem], ["Completed", ""]);
});

test("the found backup is latched first, and its lineages before a schedule can see a member", () => {
  const world = new SearchingWorld("StartEmpty");
  world.result = { report: found };
  while (world.cluster.status?.transition === undefined) assert.ok(reconcile(world).plan.step);
  assert.equal(world.volumes.size, 0);
  const { restore, expected } = world.cluster.status.transition;
  const location = { ...storage, key: manifest().key, checksum: "sha256:ab" };
  assert.deepEqual(
    [restore, expected],
    [{ source: { location }, revisionBump: 0 }, { revision: 7 }],
  );
  for (let i = 0; i < 50 && world.sets.size === 0; i++) run(world, [], 1);
  assert.deepEqual(world.cluster.status.ancestors, ["second", "sibling", "first"]);
  assert.deepEqual([world.cluster.status.clusterID, world.job], [undefined, undefined]);
});

test("a damaged log is not answered with an older key, which would replay the same log", () => {
  const world = new SearchingWorld("Wait");
  world.result = { report: { ...found, point: { history: "h1", targetIndex: 90 } } };
  world.restoreResult = "HashMismatch";
  run(world);
  assert.match(world.problem, /^RestoreFailed HashMismatch: .*an earlier targetTime/s);
});

test("a restore in place of the waiting cluster ends its lookup", () => {
  const world = new SearchingWorld("Wait");
  world.result = { report: failure("AmbiguousSource") };
  run(world);
  world.restoreResult = 1100;
  playRestore(world, "restore", ["r1"]);
  run(world);
  assert.deepEqual([world.cluster.status?.transition?.phase, world.job], ["Completed", undefined]);
});

test("the Job has a restore's identity and keys, and no member's volume or size", () => {
  const base = cluster();
  const pod = { serviceAccountName: "members", initContainers: [{ name: "fix", image: "x" }] };
  const spec = { ...base.spec, pod, resources: { requests: { memory: "8Gi" } } };
  const reader = {
    encryption: { identitySecretRef: { name: "keys" } },
    job: { labels: { a: "b" } },
  };
  const job = buildLookUpJob(base, { ...base, spec }, { ...search, ...reader }, "quoin:1");
  const { metadata, spec: built } = job.spec?.template ?? {};
  const [container] = built?.containers ?? [];
  assert.equal(job.metadata.name, "look-up-c-uid");
  assert.deepEqual([built?.serviceAccountName, metadata?.labels?.["a"]], ["members", "b"]);
  assert.deepEqual(
    built?.volumes?.map((it) => it.name),
    ["backup-identity"],
  );
  assert.deepEqual(
    [built?.initContainers, container?.resources?.requests?.["memory"]],
    [undefined, "128Mi"],
  );
  const options = parseOptions(container?.args?.slice(1) ?? [], {});
  assert.equal(options.kind, "newest");
});

test("a target never starts an empty cluster, even if the definition lets StartEmpty through", () => {
  const restore = {
    source: { location: storage, targetRevision: 5 },
    ifNoBackup: "StartEmpty",
  } as const;
  const world = new SearchingWorld("StartEmpty", { bootstrap: { restore } });
  world.result = { state: "complete", report: empty };
  run(world);
  assert.match(world.problem, /^RestoreSourceMissing/);
  assert.equal(world.volumes.size, 0);
});

test("after a target that the archive lacks, the advice says that the cluster would start empty", () => {
  const restore = { source: { location: storage, targetRevision: 5 } };
  const world = new SearchingWorld("Wait", { bootstrap: { restore } });
  const nearest = say`Revision 5 is not in the archive. The nearest that can be restored: 7.`;
  world.result = { report: { ...failure("TargetUnavailable"), ...messageField(nearest) } };
  run(world);
  assert.match(
    world.problem,
    /restored: 7\.\n.*\n- To start without any data, remove spec\.bootstrap\.restore$/,
  );
});
