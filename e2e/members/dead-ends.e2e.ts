// A second failure or a mistake during a repair. Each test gets out by pasting what the status prints.
// Its clusters keep two processors busy, so this file is in no round of the runner.

import assert from "node:assert/strict";
import { after, before, describe, type TestContext, test } from "node:test";
import { advisedCommand, paste } from "../rig/advice.ts";
import {
  createNamespace,
  deleteNamespace,
  installOperator,
  requestCpuByDefault,
  TestS3,
} from "../rig/index.ts";
import { operatorLog } from "../rig/operator.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { describeSide } from "../switchover/describe-side.ts";
import { name, PairSide, schedule } from "../switchover/pair-side.ts";
import { backupsOf, bucket, plugin } from "../switchover/two-sites.ts";

const restore = / restore .*--in-place/;
let s3: TestS3;

before(async () => {
  s3 = await TestS3.start([bucket]);
  await installOperator();
});
after(() => s3?.stop());

interface Story {
  readonly shop: PairSide;
  /** It exists only after `startPair`. */
  readonly dr: PairSide;
  /** Pastes the matching command from shop's status. */
  readonly follow: (wanted: RegExp) => Promise<void>;
}

/** Deletes the namespace, and creates it again with the storage's Secret. */
async function empty({ namespace }: PairSide): Promise<void> {
  await createNamespace(namespace);
  await requestCpuByDefault(namespace);
  await s3.putSecret(namespace);
}

function story(id: string, title: string, run: (story: Story) => Promise<void>): void {
  test(title, async (t: TestContext) => {
    const namespaces = [`e2e-${id}-shop`, `e2e-${id}-dr`] as const;
    const shop = new PairSide(s3, namespaces[0], namespaces);
    const dr = new PairSide(s3, namespaces[1], namespaces);
    const follow = async (wanted: RegExp): Promise<void> => {
      const command = await advisedCommand(shop, wanted);
      t.diagnostic(command);
      await paste(command);
    };
    try {
      await empty(shop);
      await run({ shop, dr, follow });
    } catch (cause) {
      const parts = [...namespaces.map(describeSide), operatorLog(30)];
      const texts = await Promise.all(parts.map((it) => it.catch(String)));
      throw new Error([cause, ...texts].join("\n\n"), { cause });
    } finally {
      await Promise.all(namespaces.map(deleteNamespace));
    }
  });
}

/** The README's manifest, which has no pair. */
async function applyAlone(
  shop: PairSide,
  { replicas = 1, location = s3.destination(bucket, "production") } = {},
): Promise<void> {
  await backupsOf(shop).makeSchedule(schedule, {
    schedule: "0 3 29 2 *",
    continuous: { intervalSeconds: 2 },
    destination: location,
  });
  const bootstrap = { restore: { ifNoBackup: "StartEmpty", source: { location } } };
  await shop.apply({ replicas, storage: { size: "1Gi" }, bootstrap });
}

/** Repeats the command, because a Service leads to a new member only after a moment. */
async function etcdctl(side: PairSide, ...args: string[]): Promise<string> {
  const ask = async () => ({ text: await side.etcdctl(...args) });
  return (await untilLasting(`etcdctl ${args[0]}`, ask, 120)).text.trim();
}

/** Returns the revision. */
const write = async (side: PairSide, value: string): Promise<number> =>
  JSON.parse(await etcdctl(side, "put", "order", value, "-w", "json")).header.revision;
const read = (side: PairSide): Promise<string> =>
  etcdctl(side, "get", "order", "--print-value-only");

async function loseNamespaceWithData(shop: PairSide): Promise<void> {
  await applyAlone(shop);
  await shop.settled(1);
  await shop.archives(await write(shop, "archived"));
  await empty(shop);
}

async function loseLeader(shop: PairSide): Promise<void> {
  const { metadata } = await shop.leader();
  const member = metadata.labels?.["quoin.dev/member"];
  await shop.kubectl("delete", `pvc/data-${member}`, `pod/${metadata.name}`, "--wait=false");
  await shop.statusReaches("an incident", (it) => it.incident !== undefined);
}

/** Runs `act`, and waits until another set of members has taken over. */
async function replaceMembers(shop: PairSide, act: () => Promise<unknown>): Promise<void> {
  const { clusterToken } = await shop.status();
  await act();
  await shop.statusReaches("new members", (it) => it.clusterToken !== clusterToken);
}

async function assertSound(side: PairSide, replicas: number, value: string): Promise<void> {
  await side.settled(replicas);
  await side.statusReaches("no problem", (it) => !it.problems && !it.incident);
  assert.equal(await read(side), value);
}

async function mistypePrefix({ shop, follow }: Story): Promise<void> {
  await loseNamespaceWithData(shop);
  await applyAlone(shop, { location: s3.destination(bucket, "prod") });
  await shop.settled(1);
  assert.equal(await read(shop), "");
  assert.match(await plugin(shop, "status", name), /an empty start.*archive\/prod\b/s);

  await applyAlone(shop);
  assert.equal((await shop.reports("EarlierDataFound")).severity, "Critical");
  assert.match(await shop.kubectl("get", "etcdcluster"), /EarlierDataFound/);
  assert.equal(await read(shop), "");
  // The newest state in the right storage is now the wrong one.
  await shop.archives(await write(shop, "stray"));
  await replaceMembers(shop, () => follow(restore));
  await assertSound(shop, 1, "archived");
}

async function mistypeBucket({ shop }: Story): Promise<void> {
  await loseNamespaceWithData(shop);
  await applyAlone(shop, { location: s3.destination("archvie", "production") });
  const { status } = await shop.statusReaches("the missing bucket", ({ problems = [] }) =>
    problems.some((it) => it.message.includes("NoSuchBucket")),
  );
  // A new bucket would let the cluster start empty.
  const text = (status?.problems ?? []).map((it) => it.message).join("\n");
  assert.match(text.split(/create (?:the bucket|it)/i)[0] ?? "", /(check|correct).*name/is, text);
  assert.deepEqual(await shop.pods(), []);
  await applyAlone(shop);
  await assertSound(shop, 1, "archived");
}

/** The quota stands for a zone that is down. */
async function stallGrowth(shop: PairSide): Promise<void> {
  await loseNamespaceWithData(shop);
  await shop.kubectl("create", "quota", "disks", "--hard=persistentvolumeclaims=2");
  await applyAlone(shop, { replicas: 3 });
  await shop.statusReaches(
    "a learner with the data",
    ({ transition, members = [] }) =>
      transition?.phase === "Growing" && members.some((it) => it.learner && !!it.revision),
  );
}

async function restoreWhileGrowing({ shop }: Story): Promise<void> {
  await stallGrowth(shop);
  await shop.archives(await write(shop, "first"));
  const wanted = await write(shop, "wanted");
  await shop.archives(await write(shop, "mistake"));
  await replaceMembers(shop, async () => {
    const source = [`--schedule=${schedule}`, `--to=${wanted}`];
    await plugin(shop, "restore", name, ...source, "--in-place");
    await shop.statusReaches(
      "the second restore",
      ({ transition }) => transition?.phase === "Restoring",
    );
    await shop.kubectl("delete", "quota", "disks");
  });
  await assertSound(shop, 3, "wanted");
  assert.match(await shop.kubectl("get", "etcdbackups"), /safety.*Succeeded/);
  const kept = await shop.kubectl("get", "pvc", `-l=quoin.dev/detached-from=${name}`, "-o=name");
  assert.ok(kept.trim().split("\n").length >= 2, kept);
}

async function loseLeaderWhileGrowing({ shop, follow }: Story): Promise<void> {
  await stallGrowth(shop);
  await write(shop, "replicated");
  for (const { metadata } of await shop.pods()) {
    const hasIt = async () => (await shop.getFrom(metadata.name, "order")) === "replicated";
    await untilLasting(`${metadata.name} to have the write`, hasIt, 60);
  }
  await loseLeader(shop);
  await shop.kubectl("delete", "quota", "disks");
  await replaceMembers(shop, () => follow(/ recover .*--incident/));
  await assertSound(shop, 3, "replicated");
}

async function startPair({ shop, dr }: Story): Promise<void> {
  await empty(dr);
  const pair = { sides: [shop.path, dr.path], primary: shop.path };
  for (const side of [shop, dr]) {
    await side.applySchedule();
    await side.apply({ pair, replicas: 1, storage: { size: "1Gi" } });
  }
  await shop.settled(1);
  await dr.follows(await write(shop, "archived"));
}

async function restoreSource({ shop, dr, follow }: Story): Promise<void> {
  await replaceMembers(shop, () => follow(restore));
  await assertSound(shop, 1, "archived");
  await dr.follows(await write(shop, "later"));
}

async function handOverAfterLoss(story: Story): Promise<void> {
  const { shop, dr } = story;
  await startPair(story);
  await loseLeader(shop);
  for (const { path } of [dr, shop]) {
    for (const side of [shop, dr]) {
      await side.patch({ pair: { primary: path } });
      await side.statusReaches("the edit", () => true);
    }
  }
  // No node could run the pod of a deleted claim.
  assert.doesNotMatch(JSON.stringify((await shop.status()).problems), /make room/i);
  await restoreSource(story);
}

async function loseDuringHandover(story: Story): Promise<void> {
  const { shop, dr, follow } = story;
  await startPair(story);
  await shop.patch({ pair: { primary: dr.path } });
  await shop.statusReaches("a handover", (it) => it.handover?.phase === "Preparing");
  await loseLeader(shop);
  await follow(new RegExp(` patch .*"primary":"${shop.path}"`));
  await restoreSource(story);
}

describe("the status leads out of", { concurrency: true }, () => {
  story("typo", "an empty start after a mistyped prefix", mistypePrefix);
  story("bucket", "a mistyped bucket", mistypeBucket);
  story("growing", "a mistake while a restore cannot grow", restoreWhileGrowing);
  story("leader", "the loss of the leader while a restore cannot grow", loseLeaderWhileGrowing);
  story("lost", "a reverted switchover from a side without volumes", handOverAfterLoss);
  story("preparing", "the loss of all volumes during a handover", loseDuringHandover);
});
