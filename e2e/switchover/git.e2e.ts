// The manual's pair goes through drills and disasters while Flux applies it. Only pair.primary is edited.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { urlHost } from "../../rigs/network/url-host.ts";
import { type EtcdCluster, resources, type Service } from "../../src/operator/types/index.ts";
import {
  type Access,
  api,
  createNamespace,
  deleteNamespace,
  installOperator,
  kubectl,
  TestCluster,
  TestS3,
} from "../rig/index.ts";
import { operatorLog } from "../rig/operator.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { describeSide } from "./describe-side.ts";
import { dr, example, GitPair, shop, sides } from "./git-pair.ts";
import { PairWriter } from "./pair-writer.ts";
import { backupsOf, plugin } from "./two-sites.ts";

const { name, schedule, bucket, replicas } = example;
let s3: TestS3;
let git: GitPair;
let writer: PairWriter;
/** As the API server has stored it, with its defaults. */
let firstSpec: EtcdCluster["spec"];
let hasFailed = false;

const clusterIn = (side: string): TestCluster => new TestCluster(side, name);
const otherOf = (side: string): string => (side === shop ? dr : shop);
const onBoth = (work: (side: string) => Promise<unknown>): Promise<unknown> =>
  Promise.all(sides.map(work));
const bothHealthy = (): Promise<unknown> => onBoth((side) => git.flux(side).healthy());

before(async () => {
  s3 = await TestS3.start([bucket]);
  git = await GitPair.create(s3.server);
  await onBoth(createNamespace);
  await installOperator();
  // It never pauses, because a standby trusts an idle archive for five minutes.
  writer = new PairWriter(sides, accessTo, "orders/");
});

after(async () => {
  await writer?.stop();
  await git?.stop();
  await Promise.all([s3?.stop(), onBoth(deleteNamespace)]);
});

async function accessTo(side: string): Promise<Access> {
  const { spec } = await api.get<Service>(resources.services, side, `${name}-client`);
  return { endpoints: [`https://${urlHost(spec?.clusterIP)}:2379`], ...git.credentials };
}

/** `turns` are the sides that have taken writes by the end of the step. The last is the primary. */
function step(title: string, turns: readonly string[], act: () => Promise<unknown>): void {
  test(title, async (t) => {
    assert.ok(!hasFailed, "an earlier step has failed");
    const primary = turns.at(-1) ?? shop;
    try {
      await act();
      await bothHealthy();
      await settle(primary);
      t.diagnostic(await writer.assertNothingLost(primary));
      assert.deepEqual(writer.turns, turns);
      await assertSpecsName(primary);
      for (const side of sides) git.flux(side).assertNothingRefused();
      t.diagnostic(`${sides.map((side) => git.flux(side).applies).join(" and ")} applies`);
    } catch (cause) {
      hasFailed = true;
      const parts = [...sides.map(describeSide), operatorLog(30)].map((it) => it.catch(String));
      throw new Error([cause, ...(await Promise.all(parts))].join("\n\n"), { cause });
    }
  });
}

/** Waits until the primary serves, the other side follows it, and the plugin's checks pass. */
async function settle(primary: string): Promise<void> {
  const revision = await writer.progress(primary);
  await clusterIn(primary).settled(replicas);
  await clusterIn(primary).statusReaches("authentication", (it) => it.auth?.enabled === true);
  await clusterIn(otherOf(primary)).statusReaches(
    `a standby with revision ${revision}`,
    ({ standby }) => standby?.state === "Following" && (standby.revision ?? 0) >= revision,
  );
  const printed = await untilLasting("the checks of a switchover to pass", () =>
    plugin(clusterIn(primary), "switchover", name, `--to=${otherOf(primary)}/${name}`),
  );
  assert.match(printed, /ok +users/);
  assert.match(printed, /ok +certificates/);
}

async function assertSpecsName(primary: string): Promise<void> {
  const wanted = { ...firstSpec, pair: { ...firstSpec.pair, primary: `${primary}/${name}` } };
  for (const side of sides) assert.deepEqual((await clusterIn(side).get()).spec, wanted);
}

/** Deletes the namespaces under the writer, and creates them again, empty. */
async function lose(primary: string, ...others: string[]): Promise<void> {
  const lost = [primary, ...others];
  const revision = await writer.progress(primary);
  const { lastRevision = 0 } = await backupsOf(clusterIn(primary)).archiveShows(
    schedule,
    `revision ${revision}`,
    (it) => (it.lastRevision ?? 0) >= revision,
  );
  // Kubernetes refuses new objects in a namespace that is being deleted.
  await Promise.all(lost.map((side) => git.flux(side).suspend()));
  await kubectl(["delete", "namespace", ...lost, "--timeout=500s"]);
  writer.excuseAbove(primary, lastRevision);
  await Promise.all(lost.map(createNamespace));
}

async function assertRestores(side: string): Promise<void> {
  const { status } = await clusterIn(side).statusReaches("a look-up", (it) => !!it.pair?.start);
  assert.equal(status?.pair?.start, "Restore");
}

step("on the first day, both sides are applied at once", [shop], async () => {
  await onBoth((side) => git.sync(side, shop));
  firstSpec = (await clusterIn(shop).get()).spec;
});

step("a source that gets the edit first serves until the standby has it", [shop, dr], async () => {
  await git.sync(shop, dr);
  await clusterIn(shop).statusReaches("a handover", (it) => it.handover?.phase === "Preparing");
  await bothHealthy();
  const revision = await writer.progress(shop);
  await clusterIn(dr).statusReaches(
    "later writes",
    (it) => (it.standby?.revision ?? 0) >= revision,
  );
  await writer.progress(shop);
  await git.sync(dr, dr);
});

step("a standby that gets the edit first waits for the source", [shop, dr, shop], async () => {
  await git.sync(shop, shop);
  await clusterIn(shop).statusReaches("the wait", (it) => it.standby?.state === "AwaitingHandover");
  await bothHealthy();
  await writer.progress(dr);
  await git.sync(dr, shop);
});

step("after the drill, kubectl applies the first day's manifest", [shop, dr, shop], () =>
  onBoth(async (side) => {
    for (const mode of ["--server-side=false", "--server-side=true"]) {
      await kubectl(["-n", side, "apply", mode, "-f", "-"], git.manifest(shop));
    }
  }),
);

step("a primary that loses its namespace comes back with its data", [shop, dr, shop], async () => {
  await lose(shop);
  await git.sync(shop, shop);
  await assertRestores(shop);
});

step("helm upgrade switches over", [shop, dr, shop, dr], async () => {
  await onBoth(async (side) => {
    // Flux would revert the edit.
    await git.flux(side).suspend();
    await git.helm("install", side, shop);
    await git.helm("upgrade", side, dr);
  });
  await assertSpecsName(dr);
  await onBoth((side) => git.sync(side, dr));
});

step(
  "after both are lost, the first day's manifests restore the side that served, which hands over",
  [shop, dr, shop, dr, shop],
  async () => {
    await lose(dr, shop);
    await onBoth((side) => git.sync(side, shop));
    await assertRestores(dr);
  },
);
