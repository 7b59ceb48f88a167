// Real Patroni and PostgreSQL, set up by the manual's recipe, while the members have their troubles.

import assert from "node:assert/strict";
import { chmodSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { buildTools, isInPath } from "../../../rigs/commands.ts";
import { obstacle } from "../../../rigs/machine/loop-disk.ts";
import { etcd } from "../../../rigs/members/member.ts";
import { until } from "../../../rigs/until.ts";
import { assertNoFailover, startDatabase } from "./database.ts";
import type { PatroniOptions } from "./patroni.ts";
import { isReady, startService } from "./service.ts";
import { type Host, recipe, startStore } from "./store.ts";

const real = etcd();
const skip =
  obstacle() ||
  (!isInPath("apt-get") && "needs Debian's packages") ||
  (real === undefined && "real etcd needs Go to build");

/** One test holds all the troubles, which can exceed the stage's limit on a busy machine. */
export const testOptions = { skip, timeout: 30 * 60_000 };

interface Subject extends Pick<PatroniOptions, "source"> {
  /** The members' flag for tokens. It may keep files in `folder`. */
  tokenFlag(folder: string): string;
}

async function start(host: Host): Promise<void> {
  host.member.start();
  await host.member.ready();
}

/** By default Patroni renews every 10 s, and so misses most elections. Frequent renewals meet them. */
const paces = { default: {}, frequent: { loop_wait: 2 } };

/** At each pace, one database connects through a Service, and another knows each member. */
async function setUp(stack: AsyncDisposableStack, { source, tokenFlag }: Subject) {
  const [tool] = (await buildTools(["patroni"])) as [string];
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-patroni-"))).path;
  chmodSync(folder, 0o711);
  const hosts = await startStore(stack, folder, real!, tokenFlag(folder));
  const routes = {
    service: { hosts: stack.use(await startService(hosts)).host },
    members: {
      hosts: hosts.map((host) => `127.0.0.1:${host.clientPort}`).join(),
      // Debian's Patroni would list the members before it logs in.
      use_proxies: source === "debian",
    },
  };
  const databases = await Promise.all(
    Object.entries(routes).flatMap(([route, settings]) =>
      Object.entries(paces).map(([pace, dcs]) => {
        const etcd3 = { ...recipe(folder), ...settings };
        return startDatabase(stack, {
          tool,
          source,
          folder,
          scope: `${route}-${pace}`,
          etcd3,
          dcs,
        });
      }),
    ),
  );
  return { hosts, databases };
}

export async function runTroubles(t: TestContext, subject: Subject): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const { hosts, databases } = await setUp(stack, subject);
  const members = hosts.map((host) => host.member);
  const check = (): Promise<unknown> => Promise.all(databases.map(assertNoFailover));

  let isIntact = true;
  const step = (name: string, run: () => Promise<void>): Promise<void> =>
    t.test(name, { skip: !isIntact && "an earlier step failed" }, async () => {
      isIntact = false;
      await run();
      isIntact = true;
    });
  /** Each member has the trouble in turn, so it meets each Patroni wherever that is connected. */
  const atEachMember = (name: string, trouble: (host: Host) => Promise<void>): Promise<void> =>
    step(name, async () => {
      for (const host of hosts) {
        await trouble(host);
        await until(`${host.member.name} to be ready`, () => isReady(host));
        await check();
      }
    });
  const restart = async (host: Host): Promise<void> => {
    await host.member.stop();
    await start(host);
  };
  const hang = async (host: Host, leader: Host): Promise<void> => {
    await leader.member.lead(members);
    await host.disk.freeze();
    if (host !== leader) {
      // A follower serves from memory until it has no more room.
      using client = leader.member.client();
      for (let i = 0; i < 4; i++) await client.kv.put("large", Buffer.alloc(1 << 20));
    }
    await until(`${host.member.name} to be out`, async () => {
      const page = await fetch(`http://127.0.0.1:${host.metricsPort}/quoin/log`);
      return JSON.parse(await page.text()).sick?.out === true;
    });
    await check();
    await host.disk.thaw();
  };

  await atEachMember("in a swap from etcd", restart);
  await atEachMember("in a rolling restart", restart);
  await atEachMember("when the leader is killed", async (host) => {
    await host.member.lead(members);
    await host.member.stop("SIGKILL");
    await check();
    await start(host);
  });
  await atEachMember("when the leader's disk hangs", (host) => hang(host, host));
  await atEachMember("when a follower's disk hangs", (host) =>
    hang(host, hosts.find((other) => other !== host)!),
  );

  await step("but not without a quorum, and the check notices that", async () => {
    await members[0]!.lead(members);
    await Promise.all(members.slice(0, 2).map((member) => member.stop("SIGKILL")));
    for (const database of databases) {
      const isDemoted = async (): Promise<boolean> =>
        (await database.primary.sql("select pg_is_in_recovery()")) === "t";
      await until(`${database.primary.name} to be demoted`, isDemoted, 180, 1000);
      await assert.rejects(assertNoFailover(database), /primary changed its role/);
    }
  });
}
