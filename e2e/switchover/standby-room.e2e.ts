// A source does not close for a standby whose member would get no pod, or whose quota the data fills.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/client/index.ts";
import { on, until } from "../rig/index.ts";
import { patienceSeconds, plugin } from "./two-sites.ts";
import { useSites } from "./use-sites.ts";

const sites = useSites("roomy", "cramped", "orders", 1);
const { serving: source, standby } = sites;
const to = `${standby.namespace}/${standby.name}`;
const mib = 2 ** 20;

const warns = (cause: RegExp): Promise<unknown> =>
  standby.statusReaches(`the warning ${cause}`, ({ problems = [] }) =>
    problems.some((it) => it.reason === "StandbyLacksRoom" && cause.test(it.message)),
  );

/** The standby replays a write that follows the announcement, and the source takes another after that. */
async function assertStaysOpen(): Promise<void> {
  using client = new Client(sites.access);
  await source.statusReaches("the announcement", (it) =>
    /has not answered/.test(it.handover?.message ?? ""),
  );
  for (const key of ["open", "still open"]) {
    const revision = (await client.kv.put(key, "yes")).header?.revision;
    await standby.statusReaches("the write", (it) => it.standby?.revision === revision);
  }
  assert.equal((await source.get()).status?.handover?.phase, "Preparing");
}

test(
  "a small Job does not hide that no node fits the member",
  on(standby, async () => {
    await sites.isReady();
    const job = { resources: { requests: { cpu: "10m", memory: "128Mi" } } };
    await standby.patch({
      resources: { requests: { cpu: "1000" } },
      bootstrap: { restore: { job } },
    });
    await warns(/Insufficient cpu/);
    await assert.rejects(
      plugin(source, "switchover", source.name, `--to=${to}`),
      /--ignore=standby/,
    );
    await standby.patch({ bootstrap: { restore: { standby: { takeOver: "move" } } } });
    await source.patch({ handover: { id: "move", standby: to } });
    await assertStaysOpen();
  }),
);

test(
  "a standby whose quota the data fills does not answer",
  on(standby, async () => {
    using client = new Client(sites.access);
    for (let i = 0; i < 22; i++) await client.kv.put(`data/${i}`, Buffer.alloc(mib, i));
    await assertStaysOpen();
    await standby.patch({ resources: null, etcdOptions: { quotaBackendBytes: 20 * mib } });
    await warns(/20\.0 MiB.*quotaBackendBytes/s);
    const isTold = async (): Promise<boolean> =>
      (await standby.kubectl("get", "pods", "-o", "json")).includes("TakeOver move");
    await until("the standby's pod to get the takeover", isTold, patienceSeconds);
    await assertStaysOpen();
  }),
);

test(
  "with room, the same handover goes on, and the successor takes writes",
  on(standby, async () => {
    await standby.patch({ etcdOptions: null });
    await standby.reaches("Available", "True");
    await sites.moveClients();
    using client = new Client(sites.access);
    await until("a write", () => client.kv.put("moved", "yes"), patienceSeconds);
    assert.equal(await client.kv.getText("still open"), "yes");
    assert.doesNotMatch(await standby.kubectl("get", "jobs", "-o", "name"), /-room/);
  }),
);
