// A pair of the latest release is upgraded and rolled back, the operator and the image in separate
// steps. It switches over after each step, while a client writes to both sides.
// It replaces the operator and the definitions, so this file is in no round of the runner.

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { latestRelease } from "../../rigs/releases.ts";
import {
  createNamespace,
  deleteNamespace,
  image,
  imageSpecOf,
  installOperator,
  installRelease,
  leadingOperator,
  loadRelease,
  on,
  requestCpuByDefault,
  TestS3,
} from "../rig/index.ts";
import { currentManifest } from "../rig/operator.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { PairSide, user } from "../switchover/pair-side.ts";
import { PairWriter } from "../switchover/pair-writer.ts";
import { bucket, patienceSeconds } from "../switchover/two-sites.ts";

const namespaces = ["e2e-pair-upgrade-shop", "e2e-pair-upgrade-dr"] as const;

let s3: TestS3 | undefined;
let oldImage: string;
let serving: PairSide;
let standby: PairSide;
let writer: PairWriter | undefined;

before(async () => {
  oldImage = await loadRelease(latestRelease);
  s3 = await TestS3.start([bucket]);
  for (const namespace of namespaces) {
    await createNamespace(namespace);
    await requestCpuByDefault(namespace);
  }
  serving = new PairSide(s3, namespaces[0], namespaces);
  standby = new PairSide(s3, namespaces[1], namespaces);
});
after(async () => {
  await writer?.stop();
  await Promise.all([...namespaces.map(deleteNamespace), s3?.stop()]);
});

/** Adds the state of the side that served at the start to a failure. */
function step(title: string, body: (t: TestContext) => Promise<void>): void {
  test(title, (t) => on(serving, body)(t));
}

async function runOperator(wanted: string): Promise<void> {
  if (wanted === image) await installOperator(currentManifest(), "--force-conflicts");
  else await installRelease(latestRelease, wanted, namespaces.join());
  const leads = async (): Promise<boolean> =>
    (await leadingOperator()).spec?.containers[0]?.image === wanted;
  await untilLasting(`an operator of ${wanted} to lead`, leads, patienceSeconds);
}

/** Changes the sides in their order. The standby's image must never be the older one. */
async function runImage(wanted: string, sides = [standby, serving]): Promise<void> {
  for (const side of sides) {
    await side.patch({ image: imageSpecOf(wanted) });
    await side.statusReaches(`image ${wanted}`, (it) => it.image === wanted);
  }
  const images = ["--field-selector=status.phase=Running", "-o=jsonpath={..containers[0].image}"];
  for (const side of sides) {
    const runsOnlyWanted = async (): Promise<boolean> =>
      (await side.kubectl("get", "pods", ...images)).split(" ").every((it) => it === wanted);
    await untilLasting(
      `the pods of ${side.path} to run ${wanted}`,
      runsOnlyWanted,
      patienceSeconds,
    );
  }
}

/** The new primary must have every write, and a later epoch than the old one had. */
async function switchOver(t: TestContext): Promise<void> {
  assert.ok(writer, "the pair has not started");
  await standby.follows(await writer.progress(serving.namespace));
  const { turn } = await serving.status();
  [serving, standby] = [standby, serving];
  for (const side of [serving, standby]) await side.patch({ pair: { primary: serving.path } });
  await standby.follows(await writer.progress(serving.namespace));
  await serving.statusReaches(
    "a later epoch and no problem",
    (it) => (it.turn?.number ?? 0) > (turn?.number ?? 0) && it.problems === undefined,
  );
  t.diagnostic(await writer.assertNothingLost(serving.namespace));
}

/** Replaces the operator, and checks that the serving member keeps its pod. */
async function replaceOperator(wanted: string): Promise<void> {
  const uids = async (): Promise<unknown[]> => (await serving.pods()).map((it) => it.metadata.uid);
  const before = await uids();
  await runOperator(wanted);
  await writer?.progress(serving.namespace);
  assert.deepEqual(await uids(), before);
}

step("the latest release starts a pair", async () => {
  await runOperator(oldImage);
  const sides = [serving, standby];
  await Promise.all(sides.map((it) => it.applyManifest()));
  await serving.settled(1);
  await standby.follows(1);
  // Without an image in its spec, a standby would take that of each new operator.
  await runImage(oldImage);
  const accessTo = async (namespace: string) => {
    const side = sides.find((it) => it.namespace === namespace) ?? assert.fail(namespace);
    return { ...(await side.access()), user };
  };
  writer = new PairWriter(namespaces, accessTo, "writer/");
  await standby.follows(await writer.progress(serving.namespace));
});

step("today's operator switches over with the latest release's image", async (t) => {
  await replaceOperator(image);
  await switchOver(t);
});

step("the pair is upgraded to today's image, and switches over", async (t) => {
  await runImage(image);
  await switchOver(t);
});

step("the operator is rolled back, and switches over with today's image", async (t) => {
  await replaceOperator(oldImage);
  await switchOver(t);
});

step("the image is rolled back, and the pair switches over", async (t) => {
  await runImage(oldImage, [serving, standby]);
  await switchOver(t);
});
