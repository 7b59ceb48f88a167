import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { test } from "node:test";
import { Passwords } from "../../../src/server/index.ts";

const wanted = (): boolean => true;

test("a password is right against its own hash, which has the name that Go gives it", async () => {
  const passwords = new Passwords({ cost: 4 });
  const hashed = Buffer.from(await passwords.hash("pässword"));
  assert.match(hashed.toString(), /^\$2a\$04\$.{53}$/);
  assert.equal(await passwords.verify("pässword", hashed, wanted), true);
  assert.equal(await passwords.verify("password", hashed, wanted), false);
});

test("what is no hash fits no password", async () => {
  const passwords = new Passwords({ cost: 4 });
  for (const hashed of ["", "x", "$2a$10$short", "$2a$99$"]) {
    assert.equal(await passwords.verify("", Buffer.from(hashed), wanted), false, hashed);
  }
});

test("a cost out of range is the default, as with etcd", () => {
  const costs = [3, 4, 31, 32].map((cost) => new Passwords({ cost }).cost);
  assert.deepEqual(costs, [10, 4, 31, 10]);
});

test("bcrypt takes 72 bytes, not characters", () => {
  const passwords = new Passwords();
  assert.equal(passwords.isTooLong("ä".repeat(36)), false);
  assert.equal(passwords.isTooLong("ä".repeat(37)), true);
});

test("work waits for its turn, is dropped when nobody wants it any more, and is bounded", async () => {
  const passwords = new Passwords({ cost: 4, atOnce: 1 });
  const hashed = Buffer.from(await passwords.hash("p"));
  let done = 0;
  const all = Array.from({ length: 1001 }, async (_, i) => {
    const right = await passwords.verify("p", hashed, () => i < 3);
    done++;
    return right;
  });
  await assert.rejects(passwords.verify("p", hashed, wanted), /too many requests/);
  assert.equal(done, 0);
  const results = await Promise.all(all);
  assert.deepEqual([results.filter((r) => r).length, done], [3, 1001]);
  assert.equal(await passwords.verify("p", hashed, wanted), true);
});

test("a password is not hashed if its caller has left before its turn", async () => {
  const passwords = new Passwords({ cost: 4, atOnce: 1 });
  let isWanted = true;
  const first = passwords.hash("first", () => isWanted);
  const second = passwords.hash("second", () => isWanted);
  isWanted = false;
  await assert.rejects(second, { code: "Canceled" });
  assert.match(await first, /^\$2a\$04\$/);
});

test("when many checks wait, the newest go first and the abandoned ones leave the queue", async () => {
  const passwords = new Passwords({ cost: 4, atOnce: 1 });
  const hashed = Buffer.from(await passwords.hash("p"));
  const order: (number | string)[] = [];
  const checks = Array.from({ length: 9 }, async (_, i) => {
    order.push((await passwords.verify("p", hashed, () => i !== 2)) ? i : "abandoned");
  });
  await Promise.all(checks);
  assert.deepEqual(order.slice(0, 2).sort(), [0, "abandoned"]);
  assert.deepEqual(order.slice(2), [8, 7, 6, 1, 3, 4, 5]);
});

test("a flood of one user's logins delays other users and hosts by one check each, and is refused first", async () => {
  const passwords = new Passwords({ cost: 4, atOnce: 1 });
  const hashed = Buffer.from(await passwords.hash("p"));
  const order: string[] = [];
  const logIn = (user: string, host: string): Promise<unknown> =>
    passwords
      .verify("p", hashed, () => order.length < 6, { user, host })
      .then(
        (isRight) => isRight && order.push(`${user}@${host}`),
        () => order.push(`refused ${user}@${host}`),
      );
  const flood = (count: number) => Array.from({ length: count }, () => logIn("ann", "a"));
  await Promise.all([...flood(999), logIn("ann", "b"), logIn("bob", "a"), logIn("cy", "a")]);
  assert.deepEqual(order.slice(0, 5), ["refused ann@a", "ann@a", "ann@b", "bob@a", "cy@a"]);
});

test("a host that always has a login waiting does not starve another of the same user", async () => {
  const passwords = new Passwords({ cost: 4, atOnce: 1 });
  const hashed = Buffer.from(await passwords.hash("p"));
  const hosts: string[] = [];
  const logIn = async (host: string, times: number): Promise<void> => {
    for (let i = 0; i < times; i++) {
      await passwords.verify("p", hashed, wanted, { user: "ann", host });
      hosts.push(host);
    }
  };
  await Promise.all([logIn("a", 10), logIn("a", 10), logIn("b", 1), logIn("b", 1)]);
  assert.ok(hosts.lastIndexOf("b") < 6, hosts.join(""));
});

test("on 64 cores, checks take a quarter of the thread pool", async (t) => {
  t.mock.method(os, "availableParallelism", () => 64);
  t.mock.property(process, "env", { UV_THREADPOOL_SIZE: "32" });
  syncBuiltinESMExports();
  const passwords = new Passwords({ cost: 4 });
  t.mock.reset();
  syncBuiltinESMExports();
  let begun = 0;
  const hashes = Array.from({ length: 40 }, () => passwords.hash("p", () => ++begun > 0));
  assert.equal(begun, 8);
  await Promise.all(hashes);
});
