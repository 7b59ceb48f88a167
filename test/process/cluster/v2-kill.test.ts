// Compare-and-swap through v2 at all three members while they are killed with SIGKILL, judged by porcupine.
// v2's index takes the place of the revision in histcheck's model.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createMembers, type Member, quoin, toolFolder } from "../../../rigs/members/member.ts";
import { Hopeless, NotYet, until } from "../../../rigs/until.ts";
import {
  indexOf,
  type KeysRequest,
  type KeysResponse,
  linesOf,
  open,
  send,
} from "../../compat/v2/keys-client.ts";

const checker = toolFolder("porcupine");
const skip = checker === undefined && "porcupine needs Go to build";
const flags = ["--enable-v2", "--snapshot-count=100", "--snapshot-catchup-entries=10"];
const keys = ["/a", "/b", "/c"];
const clientCount = 9;
/** All events of the run fit into the ring of 1000, from which each member tells its history at the end. */
const rounds = 5;
const eventsPerRound = 180;

test("v2's compare-and-swap is linearizable under kill -9", { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quoin-v2-kill-"));
  await using stack = new AsyncDisposableStack();
  const members = (await createMembers(quoin, folder, 3, flags)).map((member) => stack.use(member));
  const at = (i: number): Member => members[i % members.length] as Member;
  for (const member of members) member.start();
  await Promise.all(members.map((member) => member.ready()));
  const history = new History();
  for (const key of keys) await until(`${key} to be set`, () => history.set(at(0), key));

  for (let round = 1; round <= rounds; round++) {
    const victim = at(round);
    // In one round the victim is a follower.
    await (round === 3 ? at(round + 1) : victim).lead(members);
    const end = round * eventsPerRound;
    const work = async (client: number): Promise<void> => {
      let i = client;
      while (history.index < end && at(client).running) {
        const { index } = history;
        await until(`a v2 write after index ${index}`, async () => {
          if (history.index >= end || !at(client).running) return true;
          if (history.index > end - eventsPerRound / 2) victim.signal("SIGKILL");
          await history
            .swap(client, at(client), keys[i++ % keys.length] as string)
            .catch((cause) => {
              throw new Hopeless("a member gave an unexpected answer", { cause });
            });
          if (history.index === index) throw new NotYet(history.lastFailure);
          return true;
        });
      }
    };
    await Promise.all(Array.from({ length: clientCount }, (_, client) => work(client)));
    await victim.ended();
    assert.equal(victim.killedBy, "SIGKILL", victim.logTail());
    victim.start();
    await Promise.all(members.map((member) => member.ready()));
  }
  for (const member of members) await history.addEvents(member);

  const file = join(folder, "history.jsonl");
  writeFileSync(file, history.records.map((record) => JSON.stringify(record)).join("\n"));
  const args = ["-revision", "0", "-timeout", "5m", file];
  const { status, stdout, stderr } = spawnSync(join(checker as string, "histcheck"), args, {
    encoding: "utf8",
  });
  t.diagnostic(`porcupine: ${stdout.replaceAll(/\s+/g, " ")}`);
  assert.equal(status, 0, `${stdout}${stderr}\nlogs and history in ${folder}`);
  assert.ok(JSON.parse(stdout).events >= rounds * eventsPerRound);
  await stack.disposeAsync();
  rmSync(folder, { recursive: true, force: true });
});

const nowNs = (): number => Math.round(performance.now() * 1e6);

/** Performs operations and records them in the format of e2e/tools/porcupine/history. */
class History {
  readonly records: object[] = [];
  /** The highest index that an answer has shown. */
  index = 0;
  lastFailure = "no request has failed";
  #values = 0;

  set(member: Member, key: string): Promise<object | undefined> {
    const value = `v${this.#values++}`;
    return this.#record(
      member,
      { kind: "put", key, value },
      { method: "PUT", target: `${key}?value=${value}` },
      () => ({}),
    );
  }

  /** Reads the key, and replaces what was read. */
  async swap(client: number, member: Member, key: string): Promise<void> {
    const get = { method: "GET", target: `${key}?quorum=true` };
    const read = await this.#record(member, { kind: "get", client, key }, get, ({ body }) => {
      const { node } = JSON.parse(body);
      return { found: true, gotValue: node.value, gotMod: node.modifiedIndex };
    });
    if (read === undefined) return;
    const value = `v${this.#values++}`;
    const put = {
      method: "PUT",
      target: `${key}?value=${value}&prevValue=${read.gotValue}&prevIndex=${read.gotMod}`,
    };
    await this.#record(
      member,
      { kind: "cas", client, key, value, expect: read.gotMod },
      put,
      ({ status, body }) => {
        if (status === 200) return { succeeded: true };
        const [, gotValue, gotMod] = /!= (\w+)\] \[\d+ != (\d+)\]/.exec(body) ?? assert.fail(body);
        return { found: true, gotValue, gotMod: Number(gotMod) };
      },
    );
  }

  async addEvents({ endpoint }: Member): Promise<void> {
    const stream = await open(endpoint, {
      method: "GET",
      target: "/?wait=true&stream=true&recursive=true&waitIndex=1",
    });
    await until(`the events of ${endpoint}`, () => linesOf(stream).length >= this.index);
    stream.close();
    for (const line of linesOf(stream).slice(0, this.index)) {
      const { key, value, modifiedIndex } = JSON.parse(line).node;
      this.records.push({ kind: "event", endpoint, key, value, revision: modifiedIndex });
    }
  }

  /** Undefined if the outcome is unknown. */
  async #record<T extends object>(
    { endpoint }: Member,
    operation: object,
    request: KeysRequest,
    parse: (response: KeysResponse) => T,
  ): Promise<T | undefined> {
    const call = nowNs();
    const response = await send(endpoint, request).catch(() => undefined);
    const record = { ...operation, endpoint, call, return: nowNs() };
    if (response === undefined || response.status === 500) {
      this.lastFailure = `${endpoint}: ${response?.body ?? "no answer"}`;
      this.records.push({ ...record, outcome: "unknown" });
      return undefined;
    }
    const answer = parse(response);
    this.index = Math.max(this.index, indexOf(response));
    this.records.push({ ...record, ...answer, outcome: "ok", revision: indexOf(response) });
    return answer;
  }
}
