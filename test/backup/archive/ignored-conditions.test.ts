// Claims and outcomes in a storage that ignores the condition of a write, with requests in drawn orders.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay, setImmediate as nextTick } from "node:timers/promises";
import { seededRandom } from "../../../rigs/random.ts";
import { claimHandover } from "../../../src/backup/archive/index.ts";
import { claimEpoch } from "../../../src/backup/epochs/claim.ts";
import { alreadyExists } from "../../../src/backup/errors.ts";
import { impatient } from "../../../src/backup/standby/promotion.ts";
import { offer } from "../../../src/backup/storage/first-writer.ts";
import type { Destination, StoredObject } from "../../../src/backup/types.ts";
import type { Random } from "../../../src/ports/index.ts";
import { Killed, MemoryDestination } from "../memory-destination.ts";

/**
 * A write looks at its key first, and may then replace a rival's. A listing may lack what is stored while
 * it runs. As on Ceph, a new object may be listed before it can be read.
 */
class CarelessStorage extends MemoryDestination {
  readonly #random: Random;
  readonly #unreadable = new Set<string>();
  /** Whether a request now and then throws Killed. */
  isKilling = false;
  readonly voting = {
    store: (key: string, bytes: Uint8Array): Promise<void> => this.#store(key, bytes),
    pause: (ms: number): Promise<void> => delay(ms),
  };

  constructor(seed: number) {
    super();
    this.#random = seededRandom(seed);
  }

  override async writeSmall(key: string, bytes: Uint8Array): Promise<void> {
    await this.#delay();
    const found = await this.readSmall(key, Number.POSITIVE_INFINITY);
    if (found !== undefined && Buffer.compare(found, bytes) !== 0) throw alreadyExists(key);
    await this.#store(key, bytes);
  }

  async #store(key: string, bytes: Uint8Array): Promise<void> {
    await this.#delay();
    this.nowMs++;
    if (!this.objects.has(key)) this.#unreadable.add(key);
    this.plant(key, bytes);
    await this.#delay().finally(() => this.#unreadable.delete(key));
  }

  override async readSmall(key: string, maxBytes: number): Promise<Uint8Array | undefined> {
    const found = this.#unreadable.has(key) ? undefined : await super.readSmall(key, maxBytes);
    await nextTick();
    return found;
  }

  override async *list(prefix: string): AsyncIterable<StoredObject> {
    await this.#delay();
    const earlier = new Set(this.keys);
    await this.#delay();
    for await (const object of super.list(prefix)) {
      if (earlier.has(object.key) || this.#random.below(2) === 0) yield object;
    }
  }

  /** Mostly short, so that writers go in step, and sometimes as long as a rival's whole attempt. */
  async #delay(): Promise<void> {
    const ticks = this.#random.below(this.#random.below(6) === 0 ? 30 : 2);
    for (let tick = 0; tick < ticks; tick++) await nextTick();
    if (this.isKilling && this.#random.below(25) === 0) throw new Killed("killed");
  }
}

const seeds = Array.from({ length: 300 }, (_, seed) => seed);
const bytes = Buffer.from("x");

test("of two sides that claim an epoch at once, exactly one holds it", async () => {
  for (const seed of seeds) {
    const storage = new CarelessStorage(seed);
    const claim = (destination: Destination, side: string, otherSide: string) =>
      claimEpoch(
        { destination, side, otherSide },
        { id: `${side}${seed}`, revision: 1, bump: 0, mayFollow: () => false },
        Date.now,
      );
    // A standby reaches its storage through this wrapper.
    const ofStandby = impatient(storage, () => false);
    const results = await Promise.all([
      claim(storage, "shop/a", "dr/a"),
      claim(ofStandby, "dr/a", "shop/a"),
    ]);
    assert.equal(results.filter((it) => it.hasEpoch).length, 1, `seed ${seed}`);
  }
});

test("all writers see one outcome of a handover, also if some are killed and run again", async () => {
  for (const seed of seeds) {
    const destination = new CarelessStorage(seed);
    destination.isKilling = true;
    const decide = async (standby: string): Promise<string | undefined> => {
      const place = { destination, prefix: "shop/a/" };
      for (let run = 0; ; run++) {
        const note = { says: "Taken", standby: `${standby} ${seed} ${run}` } as const;
        try {
          return (await claimHandover(place, "id", "outcome", note)).standby;
        } catch (error) {
          if (!(error instanceof Killed)) throw error;
        }
      }
    };
    const seen = await Promise.all(["a", "b", "c"].map(decide));
    seen.push(await decide("late"));
    assert.equal(new Set(seen).size, 1, `seed ${seed}: ${seen}`);
  }
});

/** Leaves the first `count` votes of an offer, and nothing else. */
async function killAfterVotes(storage: CarelessStorage, count: number, words: string) {
  const { store } = storage.voting;
  let left = count;
  storage.voting.store = async (key, written) => {
    await store(key, written);
    if (--left === 0) throw new Killed("killed");
  };
  await assert.rejects(offer(storage, "key", Buffer.from(words)), Killed);
  storage.voting.store = store;
}

test("a writer that is killed wins later only if it may have decided", async () => {
  // In one of these orders, the killed writer has the lower hash.
  for (const [killed, later] of [
    ["x", "y"],
    ["y", "x"],
  ] as const) {
    for (const [votes, winner] of [
      [1, later],
      [2, killed],
    ] as const) {
      const storage = new CarelessStorage(0);
      await killAfterVotes(storage, votes, killed);
      await offer(storage, "key", Buffer.from(later));
      assert.equal(String(await storage.readSmall("key", 10)), winner, `${votes} votes`);
    }
  }
});

test("two writers agree although one stays half a write ahead of the other", async () => {
  const writeMs = 40;
  const storage = new CarelessStorage(0);
  storage.voting.store = async (key, written) => {
    await delay(writeMs);
    storage.plant(key, written);
  };
  const race = async (key: string, first: string, second: string): Promise<void> => {
    const offerAndRead = async (words: string, startMs: number): Promise<string> => {
      await delay(startMs);
      await offer(storage, key, Buffer.from(words));
      return String(await storage.readSmall(key, 10));
    };
    const read = await Promise.all([offerAndRead(first, 0), offerAndRead(second, writeMs / 2)]);
    assert.match(read.join(""), /^(xx|yy)$/);
  };
  // In one of these, the later writer wins each tie.
  await race("a", "x", "y");
  await race("b", "y", "x");
});

/** Its listings lack all objects until its writers have paused for `lagMs`. */
function laggingStorage(lagMs: number): CarelessStorage {
  const storage = new CarelessStorage(0);
  const list = storage.list.bind(storage);
  let pausedMs = 0;
  storage.voting.pause = async (ms) => {
    pausedMs += ms;
  };
  storage.list = async function* (prefix) {
    if (pausedMs >= lagMs) yield* list(prefix);
  };
  return storage;
}

test("a writer waits some seconds for its vote to be listed", async () => {
  const storage = laggingStorage(5000);
  await offer(storage, "key", bytes);
  assert.equal(String(await storage.readSmall("key", 10)), "x");
});

test("nothing is decided if listings lag for longer, and attempts leave one vote", async () => {
  const storage = laggingStorage(30_000);
  for (const _attempt of [1, 2]) {
    const failure = { code: "DestinationFailed", transient: true };
    await assert.rejects(offer(storage, "key", bytes), failure);
  }
  assert.match(storage.keys.join(), /^key\.vote-1-\w+$/);
});

test("a damaged vote decides nothing, and does not matter once the key is written", async () => {
  const storage = new CarelessStorage(0);
  storage.plant(`key.vote-2-${"0".repeat(64)}`, Buffer.from("damaged"));
  await assert.rejects(offer(storage, "key", bytes), /vote-2-0+ .* damaged/);
  assert(!storage.objects.has("key"));
  storage.plant("key", Buffer.from("first"));
  await offer(storage, "key", bytes);
  assert.equal(String(await storage.readSmall("key", 10)), "first");
});
