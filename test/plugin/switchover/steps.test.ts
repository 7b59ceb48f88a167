// Tests the steps of `kubectl quoin switchover`, and what status and plan show meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { handoverWork } from "../../../src/plugin/status/handover.ts";
import { Sites, type TestSite } from "./sites.ts";

const forth = "switchover orders --to=dr/orders";
const back = "-n dr switchover orders --to=shop/orders";

async function succeeds(sites: Sites, line: string): Promise<string> {
  const { code, text } = await sites.quoin(line);
  assert.equal(code, 0, text);
  return text;
}

function assertFollows(standby: TestSite, source: TestSite): void {
  const { spec, status } = standby.cluster;
  const { standby: asked, ...restore } = spec.bootstrap?.restore ?? {};
  const location = { ...standby.storage, cluster: `${source.namespace}/orders` };
  assert.deepEqual(restore, { source: { location }, encryption: standby.key });
  assert.deepEqual(Object.keys(asked ?? {}), ["replaces"]);
  assert.deepEqual([spec.handover, status?.standby?.state], [undefined, "Following"]);
  assert.equal(source.cluster.status?.standby, undefined);
}

/** Stops with the source in this phase. */
async function stoppedAt(phase: string): Promise<Sites> {
  const sites = new Sites();
  sites.onPause = () => sites.shop.cluster.status?.handover?.phase === phase;
  const { code, text } = await sites.quoin(`${forth} --apply`, 30);
  assert.match(text, /again.\n.* switchover orders --reopen/);
  assert.equal(code, 1);
  sites.onPause = () => false;
  return sites;
}

test("without --apply it prints the checks and the fields, and changes nothing", async () => {
  const sites = new Sites();
  const text = await succeeds(sites, forth);
  assert.equal(text.match(/^ {2}ok /gm)?.length, 8, text);
  assert.match(text, /On dr\/orders, first:.*takeOver: (\S+).*On shop.*id: \1.*replaces: "1"/s);
  assert.deepEqual(sites.writes, []);
});

test("it switches over and back, and tells when to move the clients", async () => {
  const sites = new Sites();
  const text = await succeeds(sites, `${forth} --apply`);
  assert.match(text, /hand over.*CLIENTS[^\n]* dr\/orders.*archive of dr.*become a standby.*Done/s);
  assertFollows(sites.shop, sites.dr);
  await succeeds(sites, `${back} --apply`);
  assertFollows(sites.dr, sites.shop);
  await succeeds(sites, `${forth} --apply`);
  assertFollows(sites.shop, sites.dr);
  assert.equal(new Set(JSON.stringify(sites.writes).match(/orders-\d+-\d+/g)).size, 3);
});

test("it works between two contexts whose clusters have one name", async () => {
  const sites = new Sites("shop");
  await succeeds(sites, "switchover orders --to-context=west --apply");
  assertFollows(sites.shop, sites.dr);
  await succeeds(sites, "--context=west switchover orders --to-context=east --apply");
  assertFollows(sites.dr, sites.shop);
});

test("interrupted after any step, a second run ends the same switchover", async () => {
  for (const waits of [false, true]) {
    for (let lastPause = 1, code = 1; code !== 0; lastPause++) {
      const sites = new Sites();
      ({ code } = await sites.quoin(`${forth} --apply`, lastPause));
      if (waits) sites.settle();
      await succeeds(sites, forth);
      await succeeds(sites, `${forth} --apply`);
      assertFollows(sites.shop, sites.dr);
      assert.equal(sites.writes.map(([uid]) => uid).join(""), "baa", `pause ${lastPause}`);
      assert.equal(new Set(JSON.stringify(sites.writes).match(/orders-\d+-\d+/g)).size, 1);
    }
  }
});

test("the passed checks and the operators' steps need --verbose", async () => {
  const details = /^ {2}ok +standby|Bootstrapping/gm;
  const brief = await succeeds(new Sites(), `${forth} --apply`);
  assert.equal(brief.match(details), null);
  assert.ok(brief.split("\n").length <= 12, brief);
  const verbose = await succeeds(new Sites(), `${forth} --apply --verbose`);
  assert.equal(verbose.match(details)?.length, 2, verbose);
});

test("a problem is printed once its stage has lasted", async () => {
  const sites = new Sites();
  const problem = { type: "Degraded", status: "True", reason: "SeedJobStuck", message: "no node" };
  sites.onPause = () => {
    sites.idle(1000);
    sites.show(sites.dr, "Standby", problem);
    sites.dr.setStatus({ observedGeneration: sites.dr.cluster.metadata.generation });
    return true;
  };
  const { text } = await sites.quoin(`${forth} --apply --timeout=50s`);
  assert.match(text, /^\+3\ds +dr\/orders: SeedJobStuck: no node/m);
});

test("a lost answer repeats no change", async () => {
  const sites = new Sites();
  sites.losesAnswer = true;
  assert.match(await succeeds(sites, `${forth} --apply`), /trying again: .*connection reset/);
  assert.equal(sites.writes.length, 3);
});

test("the source closes only for a ready standby, and becomes a standby only once the new source archives", async () => {
  const sites = new Sites();
  sites.dr.setArchive({ completeTime: "2026-12-26T12:00:00Z" });
  sites.onPause = () => true;
  await sites.quoin(`${forth} --apply`);
  assert.equal(sites.writes.length, 1);
  sites.onPause = () => sites.dr.cluster.status?.transition?.phase === "Completed";
  assert.match((await sites.quoin(`${forth} --apply`)).text, /waiting .*archive of dr/);
  assert.equal(sites.writes.length, 2);
});

test("--keep-closed leaves the last step to a later run", async () => {
  const sites = new Sites();
  await succeeds(sites, `${forth} --apply --keep-closed`);
  assert.equal(sites.shop.cluster.status?.handover?.phase, "HandedOver");
  assert.match(await succeeds(sites, "plan orders"), /At rest.*standby of dr\/orders, if you run/s);
  assert.match(await succeeds(sites, "switchover orders --reopen"), /HAS TAKEN OVER/);
  await succeeds(sites, `${forth} --apply`);
  assertFollows(sites.shop, sites.dr);
});

test("status and plan show a closed cluster and a standby that waits", async () => {
  const sites = await stoppedAt("Closed");
  const shown = async (line: string): Promise<string> => (await sites.quoin(line)).text;
  assert.match(await shown("status orders"), /HANDOVER \S+ to dr\/orders: Closed.*41.*--reopen/s);
  assert.match(await shown("plan orders"), /stay closed until dr\/orders takes over/);
  const { cluster } = sites.shop;
  const { standby: _, ...handover } = cluster.status?.handover ?? assert.fail();
  assert.deepEqual(
    handoverWork({ ...cluster, status: { ...cluster.status, handover } }, { namespace: "a" }),
    [],
  );
  assert.match(await shown("-n dr status orders"), /AwaitingHandover.*Takes over .* it is ready/s);
  assert.match(await shown("-n dr plan orders"), /after handover \S+, start 1 member/);
});

test("--reopen needs --apply, and the next switchover has a new ID", async () => {
  const sites = await stoppedAt("Closed");
  const { id } = sites.shop.cluster.spec.handover ?? {};
  assert.match(await succeeds(sites, "switchover orders --reopen"), /both clusters take writes/);
  assert.equal(sites.writes.length, 2);
  assert.match(await succeeds(sites, "switchover orders --reopen --apply"), /has jumped/);
  await succeeds(sites, `${forth} --apply`);
  assertFollows(sites.shop, sites.dr);
  assert.notEqual(sites.dr.cluster.spec.bootstrap?.restore?.standby?.takeOver, id);
});

test("a handover that ends meanwhile is not begun again", async () => {
  const sites = new Sites();
  sites.onPause = () => {
    if (sites.shop.cluster.status?.handover === undefined) return false;
    sites.shop.setStatus({ handover: { phase: "Failed", message: "the ID was used" } });
    return true;
  };
  const { code, text } = await sites.quoin(`${forth} --apply`);
  assert.match(text, /handover \S+ .*ended.*the ID was used/);
  assert.deepEqual([code, sites.writes.length], [1, 2]);
});

test("after a forced promotion, the old source becomes a standby and names its writes", async () => {
  const sites = new Sites();
  const { shop, dr } = sites;
  const restore = { source: { location: { s3: { bucket: "old" }, key: "k" }, history: "h" } };
  shop.setSpec({ bootstrap: { restore: { ...restore, ifNoBackup: "StartEmpty" } } });
  dr.setSpec({ bootstrap: { restore: { standby: { promote: "Force" } } } });
  dr.setStatus({ transition: { phase: "Completed" } });
  sites.serve(dr);
  assert.match((await sites.quoin(`${forth} --apply`)).text, /no standby.*Superseded/);
  sites.show(shop, "Stable", { type: "Superseded", status: "True", reason: "SuccessorFound" });
  shop.setArchive({ successor: { cluster: "dr/orders", revision: 7 } });
  assert.match(await succeeds(sites, "status"), /Superseded/);
  assert.match(await succeeds(sites, "status orders"), /SUPERSEDED.*runbooks\/superseded/s);
  assert.match(await succeeds(sites, forth), /lacks .*shop\/orders .*revision 7/);
  assert.match(
    (await sites.quoin(back)).text,
    /standby first: .*shop switchover orders --to=dr\/orders/,
  );
  assert.deepEqual(sites.writes, []);
  shop.setStatus({ abandoned: { fromRevision: 8, toRevision: 9, backup: "last", message: "" } });
  assert.match(await succeeds(sites, `${forth} --apply`), /ABANDONED WRITES: revisions 8 to 9/);
  assertFollows(shop, dr);
  for (const command of ["status", "plan"]) {
    assert.match((await sites.quoin(`${command} orders`)).text, /ABANDONED.*Backup +last/s);
  }
  await succeeds(sites, `${back} --apply`);
  assertFollows(dr, shop);
});

test("a reopened source is not made the standby of the cluster that had taken over", async () => {
  const sites = new Sites();
  const { shop, dr } = sites;
  dr.setStatus({ transition: { phase: "Completed" } });
  sites.serve(dr);
  sites.show(shop, "Stable", { type: "Superseded", status: "True", reason: "SuccessorFound" });
  shop.setArchive({ successor: { cluster: "dr/orders", revision: 7 } });
  shop.setStatus({ handover: { id: "x", phase: "Reopened", bumped: true, revision: 2e9 } });
  for (const line of [forth, back])
    assert.match((await sites.quoin(`${line} --apply`)).text, /keep shop\/orders.*reopened/);
  assert.doesNotMatch((await sites.quoin("status orders")).text, /become a standby/);
  assert.deepEqual(sites.writes, []);
});

test("a forced promotion withdraws the standby's wait for a handover", async () => {
  const sites = await stoppedAt("Preparing");
  await succeeds(sites, "-n dr promote orders --force");
  assert.deepEqual(sites.dr.cluster.spec.bootstrap?.restore?.standby, { promote: "Force" });
});

test("an old source with its successor's name gets the ID of the history to follow", async () => {
  const sites = new Sites("shop");
  const { shop, dr } = sites;
  dr.setStatus({ transition: { phase: "Completed" } });
  sites.serve(dr);
  sites.show(shop, "Stable", { type: "Superseded", status: "True", reason: "SuccessorFound" });
  shop.setArchive({ successor: { cluster: "shop/orders", history: "new", revision: 7 } });
  await succeeds(sites, "switchover orders --to-context=west --apply");
  assert.equal(shop.cluster.spec.bootstrap?.restore?.source.history, "new");
});

test("mistakes and unfit clusters change nothing", async () => {
  const promoted = { bootstrap: { restore: { standby: { promote: "IfSourceStopped" } } } };
  const elsewhere = { handover: { id: "x", standby: "far/orders", phase: "Closed", revision: 7 } };
  const cases: [line: string, code: number, RegExp, ((sites: Sites) => void)?][] = [
    ["switchover orders", 2, /name the standby/],
    [`${forth} --ignore=all`, 2, /one of standby, lag/],
    [`${forth} --reopen`, 2, /remove --to/],
    ["switchover orders --to=a/b/c", 2, /NAMESPACE\/NAME/],
    ["switchover orders --to=orders", 1, /both sides are/],
    ["switchover orders --to=dr/absent", 1, /no EtcdCluster absent/],
    ["switchover orders --reopen", 1, /nothing to reopen/],
    [forth, 1, /remove spec.paused/, ({ dr }) => dr.setSpec({ paused: true })],
    [forth, 1, /remove standby.promote/, ({ dr }) => dr.setSpec(promoted)],
    [forth, 1, /handover x .*far/, ({ shop }) => shop.setStatus(elsewhere)],
    [forth, 1, /a standby itself/, ({ shop }) => shop.setStatus({ standby: { state: "Loading" } })],
  ];
  for (const [line, expected, message, prepare] of cases) {
    const sites = new Sites();
    prepare?.(sites);
    const { code, text } = await sites.quoin(`${line} --apply`);
    assert.match(text, message);
    assert.deepEqual([code, sites.writes], [expected, []], line);
  }
});
