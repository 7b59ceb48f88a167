// Tests what a changed Secret does to the Jobs of a standby and of a handover.

import assert from "node:assert/strict";
import { test } from "node:test";
import { handoverSecrets, standbySecrets } from "../../../src/operator/cluster/objects/index.ts";
import type { ObserveContext } from "../../../src/operator/cluster/observe/index.ts";
import { observeJobSecrets } from "../../../src/operator/cluster/observe/workloads/secret-versions.ts";
import { plan } from "../../../src/operator/cluster/plan/index.ts";
import { KubeError } from "../../../src/operator/runtime/index.ts";
import { type ClusterStandby, consentFor } from "../../../src/operator/types/index.ts";
import { cluster, schedule } from "../backup/records.ts";
import { defaultImage } from "../story.ts";
import { sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";
import type { PairSite } from "./pair-site.ts";

const [a, b] = sides;
const auth = { secretRef: { name: "root" } };
const destination = { s3: { bucket: "b", credentialsSecretRef: { name: "s3-keys" } } };
const restore = {
  source: { location: destination },
  encryption: { identitySecretRef: { name: "identity" } },
  job: { envFrom: [{ secretRef: { name: "proxy" } }] },
  standby: {},
};

async function formed(): Promise<Pair> {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, manifest(a));
  await pair.assertServedBy(a);
  return pair;
}

const seedJob = (site: PairSite) => [...site.jobs.values()][0] ?? assert.fail("no Job");
const podsOf = (site: PairSite): string[] => [...site.pods.values()].map(({ uid }) => uid);

/** Whether the next step deletes a Job, if the pod reports this and the Secrets have these versions. */
function deletesJob(
  site: PairSite,
  secretVersions: Record<string, string>,
  report?: ClusterStandby,
): boolean {
  const seen = site.observe();
  const standby = report && { standby: { ...seen.standby, report } };
  const context = { defaultImage, now: site.now, randomNames: { token: "t", member: "m" } };
  const { step } = plan({ ...seen, secretVersions, ...standby }, context);
  return step?.kind === "delete" && step.target === "Job";
}

test("after a rotation, a promotion has all archived writes, and no member has restarted", async () => {
  const pair = await formed();
  const before = [podsOf(pair.site(a)), pair.site(b).seedVolume];
  for (const site of pair.sites.values()) site.keyVersion++;
  await pair.assertServedBy(a);
  assert.deepEqual([podsOf(pair.site(a)), pair.site(b).seedVolume], before);

  pair.site(b).keyVersion++;
  for (let left = 3; left > 0; left--) await pair.round([a]);
  pair.delete(a);
  const archived = pair.bucket.restorable.at(-1)?.writes ?? assert.fail();
  pair.consent(b, consentFor("force", pair.site(b).cluster));
  await pair.until(() => pair.site(b).serves);
  assert.ok(pair.site(b).data.writes.startsWith(archived));
});

test("a standby finishes a load, a takeover and a promotion, unless they fail", async () => {
  const site = (await formed()).site(b);
  const rotated = { "s3-keys": "2" };
  for (const state of ["Loading", "AwaitingHandover", "Promoting"] as const)
    assert.equal(deletesJob(site, rotated, { state }), false, state);
  for (const state of ["Following", "AwaitingConsent"] as const)
    assert.equal(deletesJob(site, rotated, { state }), true, state);
  const failing = { state: "Failing", problem: "ExpiredToken" } as const;
  assert.equal(deletesJob(site, rotated, failing), true);
  assert.equal(deletesJob(site, { "s3-keys": "1" }, failing), false);
  assert.equal(deletesJob(site, { "s3-keys": "" }, failing), false, "no new pod could start");
});

test("a handover that has waited for hours continues with the new key", async () => {
  const pair = await formed();
  pair.apply(a, manifest(b));
  await pair.wait(5 * 3600);
  const { job } = pair.site(a);
  pair.site(a).keyVersion++;
  await pair.settle();
  assert.notEqual(pair.site(a).job?.uid, job?.uid);
  pair.apply(b, manifest(b));
  await pair.assertServedBy(b);
});

test("the Job of a closed cluster is replaced only once it fails", async () => {
  const pair = await formed();
  const site = pair.site(a);
  pair.sync(b);
  await pair.until(() => pair.bucket.answers[a].size > 0);
  await pair.settle([a]);
  assert.equal(site.cluster.status?.handover?.phase, "Closed");
  assert.equal(deletesJob(site, { "s3-keys": "2" }), false);
  site.keyVersion++;
  await site.move();
  assert.equal(deletesJob(site, { "s3-keys": "2" }), true);
  await pair.assertServedBy(b);
});

test("Jobs that record no versions of their Secrets stay until they fail", async () => {
  const pair = await formed();
  pair.apply(a, manifest(b));
  await pair.settle();
  for (const job of [pair.site(a).job ?? assert.fail(), seedJob(pair.site(b))])
    Object.assign(job, { secretVersions: undefined });
  for (const site of [pair.site(a), pair.site(b)]) {
    assert.equal(deletesJob(site, { "s3-keys": "2" }), false);
    site.isCutOff = true;
    await site.move();
    assert.equal(deletesJob(site, { "s3-keys": "2" }), true);
  }
});

test("a standby's Job with the digest of an older operator is replaced, and keeps its volume", async () => {
  const pair = await formed();
  const standby = pair.site(b);
  const before = standby.seedVolume;
  const old = Object.assign(seedJob(standby), { secretVersions: undefined, digest: "older" });
  await pair.settle();
  assert.notEqual(seedJob(standby).uid, old.uid);
  assert.deepEqual(standby.seedVolume, before);
});

test("the Secrets that a pod reads again do not count", () => {
  const base = cluster({ tls: { client: "Operator", peer: "Operator" } });
  const secured = { ...base, spec: { ...base.spec, auth } };
  assert.deepEqual(standbySecrets(secured, restore), ["proxy", "root", "s3-keys"]);
  assert.deepEqual(handoverSecrets(secured, schedule({ destination })), ["root", "s3-keys"]);
});

test("only a standby and a handover read Secrets, and one that is refused has no version", async () => {
  const api = {
    list: async () => ({ items: [schedule({ destination, continuous: {} })] }),
    async get(_kind: unknown, _namespace: string, name: string) {
      if (name === "proxy") throw new KubeError(403, "Forbidden", "no");
      return { metadata: { resourceVersion: "5" } };
    },
  };
  const read = (status: object) =>
    observeJobSecrets(cluster(status), { api, reader: api } as unknown as ObserveContext);
  assert.deepEqual(await read({ transition: { phase: "Restoring", restore } }), {
    proxy: "",
    "s3-keys": "5",
  });
  assert.deepEqual(await read({ handover: { phase: "Preparing" } }), { "s3-keys": "5" });
  assert.deepEqual(await read({ transition: { phase: "Completed", restore } }), {});
});
