import assert from "node:assert/strict";
import type { LookupAddress } from "node:dns";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { withKnownAddresses } from "../../src/peer/known-addresses.ts";

const failure = (code: string): Error => Object.assign(new Error(code), { code });

test("the last address serves while the resolver hangs or fails, and a hung one is asked once", async () => {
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
  await answered(failure("EAI_AGAIN"));
  await setImmediate();
  assert.equal(await answered(failure("EAI_AGAIN")), "127.0.0.2");
  assert.equal(await answered(failure("EAI_AGAIN")), "127.0.0.2");
  assert.equal(await answered(failure("ENOTFOUND")), "ENOTFOUND");
  assert.equal(
    await answered(failure("EAI_AGAIN")),
    "EAI_AGAIN",
    "a name that is gone is forgotten",
  );
});
