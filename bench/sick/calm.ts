// Full load and heavy operations on three healthy members. None of them may count as sick.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { Member } from "../../rigs/members/member.ts";
import type { Client } from "../../src/client/index.ts";
import { fill } from "../fill.ts";
import { messageOf } from "../pair.ts";
import { createStage, type Setup, type Stage } from "./stage.ts";

const counters = [
  "quoin_member_out_total",
  "quoin_member_sick_handovers_total",
  "etcd_server_leader_changes_seen_total",
];
const logLines = ["this member is sick", "sending clients to the other members"];

type Chore = (client: Client, member: Member) => Promise<unknown>;

/** Each repeats by itself, so they overlap. The deletes and compactions bound the data. */
const chores: Readonly<Record<string, Chore>> = {
  snapshots: async (client, { endpoint }) => {
    for await (const _ of client.maintenance.snapshot({ endpoint, timeoutMs: 300_000 }));
  },
  compactions: async ({ kv }) => {
    const { header } = await kv.get("calm");
    await kv.compact(header!.revision, { physical: true, timeoutMs: 300_000 });
  },
  "deletes of 50 values of 1 MB": async ({ kv }) => {
    for (let i = 0; i < 50; i++) await kv.put(`/large/${i}`, randomBytes(1e6));
    await kv.delete("/large/", { prefix: true });
  },
  "deletes of 100,000 keys": async ({ kv }, member) => {
    await fill(member, 100_000, 256, "/many/");
    await kv.delete("/many/", { prefix: true });
  },
};
const chorePauseMs = 15_000;

async function metricsOf({ endpoint }: Member, tlsFolder: string | undefined): Promise<string> {
  const read = (name: string): Buffer => readFileSync(join(tlsFolder!, `${name}.pem`));
  const url = `${endpoint}/metrics`;
  const request =
    tlsFolder === undefined
      ? http.get(url, { agent: false })
      : https.get(url, { agent: false, ca: read("ca"), cert: read("cert"), key: read("key") });
  return text((await once(request, "response"))[0]);
}

/** Sums over the members, for each counter and then for each log line. A missing counter gives NaN. */
async function signsOf({ hosts, tlsFolder }: Stage): Promise<number[]> {
  const pages = await Promise.all(hosts.map(({ member }) => metricsOf(member, tlsFolder)));
  const logs = hosts.map(({ member }) => member.log()).join("");
  const valueIn = (page: string, name: string): number =>
    Number(new RegExp(`^${name} (\\S+)`, "m").exec(page)?.[1]);
  return [
    ...counters.map((name) => pages.reduce((sum, page) => sum + valueIn(page, name), 0)),
    ...logLines.map((line) => logs.split(line).length - 1),
  ];
}

/** Returns whether the time passed without a false alarm. */
export async function staysCalm(setup: Setup, minutes: number): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
  const stage = await createStage(setup, stack);
  const members = stage.hosts.map(({ member }) => member);
  const before = await signsOf(stage);
  const done = new Map(Object.keys(chores).map((name) => [name, 0]));
  let isOver = false;
  stack.defer(() => {
    isOver = true;
  });
  const repeat = async (name: string, chore: Chore): Promise<void> => {
    for (let turn = 0; !isOver; turn++) {
      const member = members[turn % members.length]!;
      using client = member.client();
      await chore(client, member).then(
        () => done.set(name, done.get(name)! + 1),
        (error: unknown) => isOver || console.log(`${name}: FAILED: ${messageOf(error)}`),
      );
      await delay(chorePauseMs, undefined, { ref: false });
    }
  };
  for (const [name, chore] of Object.entries(chores)) void repeat(name, chore);
  let alarms = 0;
  for (let minute = 1; minute <= minutes; minute++) {
    const load = stage.load("-clients=300", "-conns=30", "-warmup=0s", "-duration=60s");
    await load.ended.catch((error: unknown) => console.log(messageOf(error)));
    const { rate = 0, errors = 0 } = (load.lines[0] ?? {}) as { rate?: number; errors?: number };
    const signs = (await signsOf(stage)).map((count, i) => count - before[i]!);
    alarms = signs.reduce((sum, count) => sum + count);
    const seen = [...counters, ...logLines].flatMap((name, i) =>
      signs[i] === 0 ? [] : [`${name}: ${Number.isNaN(signs[i]) ? "missing" : signs[i]}`],
    );
    const work = [...done].map(([name, count]) => `${count} ${name}`).join(", ");
    const verdict = seen.join(", ") || "no alarm";
    console.log(
      `minute ${minute}: ${Math.round(rate)} puts/s, ${errors} failed; so far ${work}; ${verdict}`,
    );
  }
  for (const member of members) {
    const lines = member.log().split("\n");
    for (const line of lines.filter((it) => logLines.some((sign) => it.includes(sign)))) {
      console.log(`${member.name}: ${line}`);
    }
  }
  console.log(
    `Signs of a false alarm in ${minutes} minutes: ${Number.isNaN(alarms) ? "unknown" : alarms}`,
  );
  return alarms === 0;
}
