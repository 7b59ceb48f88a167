import assert from "node:assert/strict";
import type { LookupAddress } from "node:dns";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { withKnownAddresses } from "../../src/peer/known-addresses.ts";

test("a resolver that hangs is asked once, and the last address serves meanwhile", async () => {
  const asked: PromiseWithResolvers<LookupAddress[]>[] = [];
  const lookup = withKnownAddresses(() => {
    const answer = Promise.withResolvers<LookupAddress[]>();
    asked.push(answer);
    return answer.promise;
  });
  const find = (): Promise<unknown> =>
    new Promise((resolve) =>
      lookup("peer", {}, (error, found) => resolve(error?.message ?? found)),
    );
  const answered = (address: string | Error): Promise<unknown> => {
    const found = find();
    if (address instanceof Error) asked.at(-1)?.reject(address);
    else asked.at(-1)?.resolve([{ address, family: 4 }]);
    return found;
  };
  assert.equal(await answered("127.0.0.1"), "127.0.0.1");
  assert.equal(await answered("127.0.0.2"), "127.0.0.2");
  assert.deepEqual([await find(), await find(), asked.length], ["127.0.0.2", "127.0.0.2", 3]);
  await answered(new Error("ENOTFOUND"));
  await setImmediate();
  assert.equal(
    await answered(new Error("ENOTFOUND")),
    "ENOTFOUND",
    "a name that is gone is forgotten",
  );
});
