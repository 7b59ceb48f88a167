// Tests `kubectl quoin switchover` with spec.pair.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Sites } from "./sites.ts";

const shop = "shop/orders";
const dr = "dr/orders";
const sides = [shop, dr];
const forth = "switchover orders --to=dr/orders";
const schedule = ["EtcdBackupSchedule", "all"] as const;

async function ends(sites: Sites, line: string, code = 0): Promise<string> {
  const run = await sites.quoin(line);
  assert.equal(run.code, code, run.text);
  return run.text;
}

function paired(): Sites {
  const sites = new Sites();
  for (const site of [sites.shop, sites.dr]) site.setSpec({ pair: { sides, primary: shop } });
  sites.settle();
  return sites;
}

async function stoppedAt(phase: string): Promise<Sites> {
  const sites = paired();
  sites.onPause = () => sites.shop.cluster.status?.handover?.phase === phase;
  assert.match(await ends(sites, `${forth} --apply`, 1), /--reopen/);
  sites.onPause = () => false;
  return sites;
}

test("each side's commands get that side's context", async () => {
  const sites = paired();
  sites.onPause = () => sites.shop.cluster.status?.handover?.phase === "Closed";
  const flags = "--context=east --to-context=east-2 --as=eve";
  const text = await ends(sites, `${forth} ${flags} --apply`, 1);
  assert.match(text, /To go back: kubectl quoin --context=east --as=eve -n shop switchover/);
  assert.match(text, /dr\/orders in east-2: .* add --context=east-2 --as=eve$/m);
});

test("a pair needs no --to, and only its primary changes, first on the standby", async () => {
  const sites = paired();
  const dry = await ends(sites, "switchover orders");
  assert.equal(dry.match(/^ {2}ok /gm)?.length, 8, dry);
  assert.equal(sites.writes.length, 0);
  assert.match(await ends(sites, "switchover orders --apply"), /into Git.*CLIENTS NOW: dr.*Done/s);
  await ends(sites, "-n dr switchover orders --apply");
  const [there, back] = [dr, shop].map((primary) => ({ pair: { primary } }));
  assert.deepEqual(sites.writes, [
    ["b", there],
    ["a", there],
    ["a", back],
    ["b", back],
  ]);
  assert.equal(sites.dr.cluster.status?.standby?.state, "Following");
});

test("a second run ends an interrupted one and moves the clients, also if only the standby has spec.pair", async () => {
  const halfPaired = (): Sites => {
    const sites = new Sites();
    sites.dr.setSpec({ pair: { sides, primary: dr } });
    return sites;
  };
  for (const [begin, patched] of [
    [paired, ["b", "a"]],
    [halfPaired, ["a"]],
  ] as const) {
    for (const waits of [false, true]) {
      for (let lastPause = 1, code = 1; code !== 0; lastPause++) {
        const sites = begin();
        code = (await sites.quoin(`${forth} --apply`, lastPause)).code;
        if (waits) sites.settle();
        assert.match(await ends(sites, `${forth} --apply`), /MOVE THE CLIENTS NOW/);
        assert.deepEqual(
          sites.writes.map(([uid]) => uid),
          patched,
        );
        for (const { spec } of [sites.shop.cluster, sites.dr.cluster])
          assert.deepEqual(spec.pair, { sides, primary: dr });
      }
    }
  }
});

test("it makes no pair of clusters without spec.pair", async () => {
  const sites = new Sites();
  await ends(sites, `${forth} --apply`);
  assert.match(JSON.stringify(sites.writes), /takeOver.*handover.*replaces/);
  assert.doesNotMatch(JSON.stringify(sites.writes), /pair/);
});

test("a side that gets spec.pair names the one of its schedules that the standby follows", async () => {
  const sites = new Sites();
  sites.dr.setSpec({ pair: { sides, primary: shop } });
  sites.shop.edit(...schedule, { metadata: { name: "second" }, spec: { suspend: true } });
  await ends(sites, `${forth} --apply`);
  const refs = [sites.shop, sites.dr].map(({ cluster }) => cluster.spec.pair?.scheduleRef);
  assert.deepEqual(refs, [{ name: "all" }, undefined]);
});

test("what a pair cannot do is refused before any change", async () => {
  const sites = paired();
  sites.shop.setSpec({ handover: { id: "mine", standby: dr } });
  assert.match(await ends(sites, "switchover orders --reopen --apply", 1), /no handover/);
  assert.match(await ends(sites, "-n dr switchover orders --reopen --apply", 1), /switch back/);
  sites.dr.setStatus({ clusterToken: "token" });
  sites.dr.setSpec({ pair: { consent: "promote-token" } });
  assert.match(await ends(sites, `${forth} --apply`, 1), /remove pair.consent/);
  sites.dr.setSpec({ pair: { sides: ["third/orders", dr] } });
  assert.match(await ends(sites, `${forth} --apply`, 1), /sides are third\/orders/);
  assert.deepEqual(sites.writes, []);
});

test("--keep-closed holds a pair's source until a later run, also in a begun switchover", async () => {
  for (const [sites, later, state] of [
    [paired(), forth, "Following"],
    [await stoppedAt("Closed"), "switchover orders --reopen", undefined],
  ] as const) {
    assert.match(await ends(sites, `${forth} --apply --keep-closed`), /left as it is/);
    sites.settle();
    assert.equal(sites.shop.cluster.status?.handover?.phase, "HandedOver");
    await ends(sites, `${later} --apply`);
    const { spec, status } = sites.shop.cluster;
    assert.deepEqual([spec.pair?.keepClosed, status?.standby?.state], [undefined, state]);
  }
});

test("it removes a standby.promote that blocks the source's handover", async () => {
  const sites = paired();
  for (const site of [sites.shop, sites.dr]) {
    site.setStatus({ pair: { heedsPromote: true } });
    site.setSpec({ bootstrap: { restore: { standby: { promote: "IfSourceStopped" } } } });
  }
  await ends(sites, `${forth} --apply`);
  assert.deepEqual(sites.shop.cluster.spec.bootstrap?.restore?.standby, {});
});

test("it stops if a sync sets the primary back", async () => {
  const sites = paired();
  sites.onPause = () => void sites.dr.setSpec({ pair: { primary: shop } });
  assert.match(await ends(sites, `${forth} --apply`, 1), /pair.primary of dr\/orders back/);
  assert.equal(sites.writes.length, 1);
});

test("--reopen gives a consent only to a closed source", async () => {
  for (const [phase, more] of [
    ["Preparing", {}],
    ["Closed", { consent: "reopen-own" }],
  ] as const) {
    const sites = await stoppedAt(phase);
    const dry = await ends(sites, "switchover orders --reopen");
    assert.equal(/consent: reopen-own.*both clusters take writes/s.test(dry), phase === "Closed");
    assert.match(await ends(sites, "switchover orders --reopen --apply"), /in Git.*Reopened/s);
    assert.deepEqual(sites.writes.slice(2), [["a", { pair: { primary: shop, ...more } }]]);
  }
});

test("a superseded side gets its consent after the promoted one has named itself", async () => {
  const sites = paired();
  sites.serve(sites.dr);
  sites.dr.setStatus({ transition: null });
  sites.dr.setArchive({ completeTime: "2026-12-27T00:00:00Z" });
  assert.match(await ends(sites, forth, 1), /condition Superseded/);
  sites.show(sites.shop, "Stable", { type: "Superseded", status: "True" });
  sites.shop.setArchive({ successor: { cluster: dr, revision: 7 } });
  assert.match(await ends(sites, forth), /after revision 7.*consent: follow-t0/s);
  await ends(sites, `${forth} --apply`);
  assert.deepEqual(sites.writes, [
    ["b", { pair: { primary: dr } }],
    ["a", { pair: { primary: dr, consent: "follow-t0" } }],
  ]);
});

test("status and plan show a pair's next step and its way back", async () => {
  const closed = await stoppedAt("Closed");
  assert.match(
    (await closed.quoin("status orders")).text,
    /back +set spec.pair.primary to shop.*Pair +with dr/s,
  );
  assert.match(await ends(closed, "-n dr plan orders"), /after a handover, start/);
  assert.match(
    await ends(await stoppedAt("HandedOver"), "plan orders"),
    /standby of dr\/orders, once/,
  );
});
