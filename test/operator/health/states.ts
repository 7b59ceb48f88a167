// What the real plans write into the status of each kind, while the cluster rests and while it does not.

import assert from "node:assert/strict";
import {
  type CronJob,
  type Deployment,
  type EtcdBackupSchedule,
  type EtcdCluster,
  type EtcdClusterSpec,
  type EtcdRole,
  type EtcdUser,
  summaryConditions,
} from "../../../src/operator/types/index.ts";
import { AuthWorld } from "../auth/auth-world.ts";
import { observedSchedule, schedule } from "../backup/records.ts";
import { manifest, Pair } from "../pair/pair.ts";
import { planAuth, planSchedule } from "../status/checked-plans.ts";
import { run } from "../story.ts";
import { SharedStorage, Site, standbySpec } from "../switchover/site.ts";

/** A cluster, and the resources that were applied while it was in this state. */
export interface Release {
  readonly cluster: EtcdCluster;
  readonly schedule: EtcdBackupSchedule;
  readonly continuous: EtcdBackupSchedule;
  readonly suspended: EtcdBackupSchedule;
  readonly user: EtcdUser;
  /** Its earlier spec was Ready. */
  readonly changedUser: EtcdUser;
  readonly role: EtcdRole;
}

/** The operator's CA, so that a user's Secret needs the cluster's certificates. */
const withTls = { tls: { client: { mode: "Operator" } } } as const;
const paused = { paused: true };
const hibernated = { hibernation: { enabled: true } };

/** One site after each of these edits has been carried out. */
function siteAfter(first: Partial<EtcdClusterSpec>, ...edits: Partial<EtcdClusterSpec>[]): Release {
  const site = new Site("a", new SharedStorage(), { ...withTls, ...first });
  for (const edit of [{}, ...edits]) {
    site.edit(edit);
    run(site);
  }
  return releaseOf(site);
}

/** Side a has served. Each side has had its manifest for an hour. */
async function pairWith(a: Partial<EtcdClusterSpec>, b: Partial<EtcdClusterSpec>): Promise<Pair> {
  const pair = new Pair();
  pair.apply("ns/a", { ...withTls, ...manifest("ns/a") });
  pair.apply("ns/b", { ...withTls, ...manifest("ns/a") });
  await pair.assertServedBy("ns/a");
  pair.apply("ns/a", a);
  pair.apply("ns/b", b);
  await pair.wait(3600);
  return pair;
}

const sideA = (pair: Pair): Release => releaseOf(pair.site("ns/a"));
const sideB = (pair: Pair): Release => releaseOf(pair.site("ns/b"));
const toB = manifest("ns/b");
const keptClosed = manifest("ns/b", { keepClosed: true });

type States = Readonly<Record<string, () => Release | Promise<Release>>>;

export const resting = {
  "a cluster that serves": () => siteAfter({}),
  "a paused cluster": () => siteAfter({}, paused),
  "a hibernated cluster": () => siteAfter({}, hibernated),
  "a hibernated cluster that is paused": () => siteAfter({}, hibernated, paused),
  "a standby": () => siteAfter(standbySpec({})),
  "a paused standby": () => siteAfter(standbySpec({}), paused),
  "a pair's standby": async () => sideB(await pairWith({}, {})),
  "a source that has the edit first": async () => sideA(await pairWith(toB, {})),
  "a standby that has the edit first": async () => sideB(await pairWith({}, toB)),
  "a source that is kept closed": async () => sideA(await pairWith(keptClosed, keptClosed)),
  "a source that has become the standby": async () => sideA(await pairWith(toB, toB)),
} satisfies States;

export const unfinished = {
  "a cluster that has not formed": () => siteAfter(paused),
  "a pause that keeps a cluster from waking": () =>
    siteAfter({}, hibernated, { ...paused, hibernation: { enabled: false } }),
  "a pause that keeps a standby from its promotion": () =>
    siteAfter(standbySpec({}), { ...paused, ...standbySpec({ promote: "Force" }) }),
  "a pause that keeps a cluster from hibernating": () => siteAfter({}, paused, hibernated),
  "a pause that keeps authentication off": () => siteAfter({}, paused, { auth: { enabled: true } }),
  "a pause that keeps TLS off": () =>
    siteAfter({ tls: { client: { mode: "Disabled" } } }, paused, withTls),
  "a pause that keeps a quota from being set": () =>
    siteAfter({}, paused, { quotas: [{ prefix: "/a", bytes: "1Mi" }] }),
  "a pause that keeps a handover from beginning": () =>
    siteAfter({}, paused, { handover: { id: "x", standby: "ns/b" } }),
  "a handover without a schedule": () =>
    siteAfter({}, { handover: { id: "x", standby: "ns/b", scheduleRef: { name: "missing" } } }),
} satisfies States;

function releaseOf(site: Site): Release {
  const { cluster } = site;
  return {
    cluster,
    schedule: settled(schedule(), cluster),
    continuous: settled(schedule({ continuous: {} }), cluster),
    suspended: settled(schedule({ suspend: true }), cluster),
    ...userAndRole(site),
  };
}

/** Plans until the CronJob and the archiver's Deployment are applied. The archiver does not report. */
function settled(given: EtcdBackupSchedule, cluster: EtcdCluster): EtcdBackupSchedule {
  let observed = observedSchedule({ schedule: given, cluster });
  for (let applies = 0; applies < 2; applies++) {
    const { step } = planSchedule(observed);
    if (step?.kind !== "apply") break;
    observed =
      step.object.kind === "CronJob"
        ? { ...observed, cronJob: step.object as CronJob }
        : { ...observed, archiver: { deployment: step.object as Deployment } };
  }
  return { ...given, status: planSchedule(observed).status };
}

function userAndRole(site: Site): Pick<Release, "user" | "changedUser" | "role"> {
  const world = new AuthWorld();
  world.nowMs = site.nowMs;
  world.cluster = site.cluster;
  world.isDown = !site.serves;
  world.secrets.clear();
  for (const [name, secret] of site.secrets) world.secrets.set(name, secret);
  const clusterRef = { name: site.cluster.metadata.name };
  world.role("app", { clusterRef });
  world.user("app", { clusterRef, roles: ["app"] });
  world.user("changed", { clusterRef, roles: ["app"] });
  world.users.set("changed", editedAfterReady(world.users.get("changed") ?? assert.fail(), site));
  world.run();
  const { tasks } = planAuth(world.observe());
  const reported = <T extends EtcdUser | EtcdRole>(subject: T | undefined): T => {
    const summary = tasks.find((it) => it.subject === subject)?.summary;
    assert.ok(subject && summary);
    return {
      ...subject,
      status: { conditions: summaryConditions<EtcdUser | EtcdRole>(subject, summary, site.now) },
    };
  };
  return {
    user: reported(world.users.get("app")),
    changedUser: reported(world.users.get("changed")),
    role: reported(world.roles.get("app")),
  };
}

function editedAfterReady(user: EtcdUser, { now }: Site): EtcdUser {
  const ready = { state: "Ready", reason: "Applied", message: "" } as const;
  return {
    ...user,
    metadata: { ...user.metadata, generation: 2 },
    status: { conditions: summaryConditions(user, ready, now) },
  };
}
