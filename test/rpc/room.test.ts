// Random stories of reads and their clients against a model of the room. FUZZ_SEED and FUZZ_COUNT replay and deepen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { seededRandom } from "../../rigs/random.ts";
import { Place, Room } from "../../src/rpc/index.ts";
import { sharedStallMs, slowStallMs, stallMs } from "../../src/rpc/server/limits/stalls.ts";
import { ManualClock } from "../operator/runtime/manual-clock.ts";

const KiB = 1024;
const MiB = 1024 * KiB;
const limitBytes = 128 * MiB;
const lineBytes = limitBytes / 8;
const stepMs = 50;
const askingSteps = 200;
const stepsMax = 50_000;

interface Client {
  readonly peer: { readonly address: string };
  /** What it takes in a step. 0 if it has stalled. */
  rate: number;
  /** Oldest first. */
  readonly reads: Set<Read>;
}

interface Read {
  readonly client: Client;
  readonly place: Place;
  readonly bytes: number;
  state: "waiting" | "building" | "sending";
  /** What it waits for, or holds. */
  asked: number;
  unsent: number;
  /** Orders the waits. */
  ticket: number;
}

const isInMain = ({ place }: Read): boolean => place.part === "main";
const sum = (reads: readonly Read[], most = Number.POSITIVE_INFINITY): number =>
  reads.reduce((bytes, { asked }) => bytes + Math.min(asked, most), 0);

class Story {
  readonly seen = { waits: 0, closings: 0, answers: 0 };
  readonly #below: (n: number) => number;
  readonly #clock = new ManualClock();
  readonly #room: Room;
  readonly #clients: Client[];
  #warnings = 0;
  #tickets = 0;
  /** The last time at which a read got its turn in the main part, a reader took bytes there, or a client was closed. */
  #progressMs = 0;

  constructor(seed: number) {
    this.#below = seededRandom(seed).below;
    this.#room = new Room({
      clock: this.#clock,
      logger: { warn: () => this.#warnings++ },
      limitBytes,
      waitingBytesMax: 64 * MiB,
    });
    this.#clients = Array.from({ length: 1 + this.#below(12) }, () => this.#newClient());
  }

  run(): void {
    for (let step = 0; step < askingSteps || this.#readersHaveReads(); step++) {
      assert(step < stepsMax, "a client that reads gets all its answers");
      if (step < askingSteps) this.#act(this.#clients[this.#below(this.#clients.length)]!);
      for (const client of this.#clients) this.#work(client);
      this.#clock.advance(stepMs);
      this.#check();
    }
    for (const read of this.#reads()) this.#end(read);
    const { bytes, waitingBytes } = this.#room;
    assert.deepEqual([bytes.main, bytes.express, waitingBytes], [0, 0, 0]);
    assert.equal(this.#warnings, this.seen.closings);
  }

  #newClient(): Client {
    const rate = [0, 256 * KiB, 4 * MiB, 64 * MiB][this.#below(4)]!;
    return { peer: { address: "client" }, rate, reads: new Set() };
  }

  #reads = (): Read[] => this.#clients.flatMap(({ reads }) => [...reads]);
  #readersHaveReads = (): boolean => this.#reads().some(({ client }) => client.rate > 0);
  #holders = (inMain: boolean, reads: Iterable<Read> = this.#reads()): Read[] =>
    [...reads].filter((read) => read.state !== "waiting" && isInMain(read) === inMain);

  #act(client: Client): void {
    const choice = this.#below(40);
    if (choice === 0) client.rate = 0;
    else if (choice < 4) {
      const leaving = [...client.reads][this.#below(client.reads.size + 1)];
      if (leaving === undefined) return;
      // The room cannot tell a cancelled answer from one that was taken.
      if (leaving.state === "sending") this.#progressMs = this.#clock.nowMs();
      this.#end(leaving);
    } else if (choice < 12) {
      const most = [MiB / 2, 4 * MiB, 30 * MiB, 120 * MiB][this.#below(4)]!;
      const count = 1 + this.#below(most < MiB ? 80 : 4);
      for (let i = 0; i < count; i++) this.#begin(client, 3 * KiB + this.#below(most));
    }
  }

  #begin(client: Client, bytes: number): void {
    const call = { peer: client.peer, disconnect: () => this.#close(client) };
    const place = new Place(this.#room, call, false);
    const read: Read = {
      client,
      place,
      bytes,
      state: "waiting",
      asked: 0,
      unsent: bytes,
      ticket: 0,
    };
    const isLong = bytes > 4 * MiB || this.#below(50) === 0;
    client.reads.add(read);
    this.#ask(read, isLong ? this.#room.guessBytes : bytes);
  }

  #ask(read: Read, bytes: number): boolean {
    const hasTurn = read.state === "building";
    const isGrowing = !hasTurn || bytes > (9 / 8) * read.asked;
    read.state = "waiting";
    read.asked = bytes;
    read.ticket = hasTurn ? 0 : ++this.#tickets;
    if (this.#room.tryTake(read.place, bytes)) {
      this.#admit(read, isGrowing);
      return true;
    }
    read.ticket = ++this.#tickets;
    this.seen.waits++;
    assert(this.#room.mayWait(read.place, 100));
    this.#room.wait(read.place, bytes, 100, () => this.#admit(read, true));
    return false;
  }

  #admit(read: Read, isGrowing: boolean): void {
    assert(read.client.reads.has(read), "a read that has left gets no turn");
    const line = [...read.client.reads];
    const others = sum(this.#holders(isInMain(read)));
    if (isGrowing && isInMain(read)) {
      const isPassing = line.some((it) => it.state === "waiting" && it.ticket < read.ticket);
      assert(!isPassing, "a line keeps its order");
      assert(sum(this.#holders(true, line), lineBytes / 2) < lineBytes, "a line is bounded");
      assert(others === 0 || others + read.asked <= 0.75 * limitBytes, "so is the main part");
    } else if (isGrowing) assert(others + read.asked <= limitBytes / 8, "and the express part");
    read.state = "building";
    if (isInMain(read)) this.#progressMs = this.#clock.nowMs();
  }

  /** Builds some of the client's answers, and sends it what it takes. */
  #work(client: Client): void {
    for (const read of client.reads) {
      if (read.state !== "building") continue;
      if (isInMain(read)) this.#progressMs = this.#clock.nowMs();
      if (this.#below(3) > 0 || !this.#ask(read, read.bytes)) continue;
      this.#room.take(read.place, read.bytes);
      read.place.sent(0);
      read.state = "sending";
    }
    const sending = [...client.reads].filter(({ state }) => state === "sending");
    for (const read of client.rate > 0 ? sending : []) {
      const bytes = Math.min(read.unsent, Math.ceil(client.rate / sending.length));
      read.place.sent(bytes);
      read.unsent -= bytes;
      if (isInMain(read)) this.#progressMs = this.#clock.nowMs();
      if (read.unsent > 0) continue;
      this.seen.answers++;
      this.#end(read);
    }
  }

  #end(read: Read): void {
    read.client.reads.delete(read);
    read.place.done();
  }

  #close(client: Client): void {
    const at = this.#clients.indexOf(client);
    if (at < 0) return;
    assert.equal(client.rate, 0, "a client that reads is never closed");
    const isWanted = this.#reads().some((read) => read.state === "waiting");
    const hasCompany = this.#reads().some((read) => read.client !== client);
    assert(isWanted && hasCompany, "a client is closed only to make room for others");
    for (const read of client.reads) this.#end(read);
    this.#clients[at] = this.#newClient();
    this.#progressMs = this.#clock.nowMs();
    this.seen.closings++;
  }

  #check(): void {
    assert.equal(this.#room.bytes.main, sum(this.#holders(true)));
    assert.equal(this.#room.bytes.express, sum(this.#holders(false)));
    const isHeldUp = this.#reads().some((read) => read.state === "waiting" && read.client.rate > 0);
    if (!isHeldUp) return;
    const idleMs = this.#clock.nowMs() - this.#progressMs;
    assert(
      idleMs <= slowStallMs + 500,
      `a reader has waited ${idleMs} ms for stalled clients alone`,
    );
  }
}

test("readers get all answers, within the bounds, whatever other clients do", () => {
  const first = Number(process.env["FUZZ_SEED"] ?? 1);
  const count = Number(process.env["FUZZ_COUNT"] ?? 40);
  const seen = { waits: 0, closings: 0, answers: 0 };
  for (let seed = first; seed < first + count; seed++) {
    const story = new Story(seed);
    try {
      story.run();
    } catch (error) {
      throw new Error(`FUZZ_SEED=${seed}`, { cause: error });
    }
    for (const name of ["waits", "closings", "answers"] as const) seen[name] += story.seen[name];
  }
  if (count >= 40) assert(Math.min(...Object.values(seen)) > count, JSON.stringify(seen));
});

test("only answers that fit the express part pass one that waits for the whole room", () => {
  const clock = new ManualClock();
  const logger = { warn: () => undefined };
  const room = new Room({ clock, logger, limitBytes, waitingBytesMax: MiB });
  const turns: string[] = [];
  const ask = (address: string, bytes: number): Place => {
    const place = new Place(room, { peer: { address } }, false);
    if (room.tryTake(place, bytes)) turns.push(address);
    else room.wait(place, bytes, 0, () => turns.push(address));
    clock.advance(stepMs);
    return place;
  };
  const places = [ask("first", 2 * MiB), ask("huge", 100 * MiB)];
  ask("last", 2 * MiB);
  ask("small", 100 * KiB);
  for (const expected of [[], ["huge"], ["huge", "last"]]) {
    assert.deepEqual(turns, ["first", "small", ...expected]);
    places.shift()?.done();
    clock.advance(stepMs);
  }
});

/** One client holds the room, and another waits for it. */
function contested() {
  const clock = new ManualClock();
  const logger = { warn: () => undefined };
  const room = new Room({ clock, logger, limitBytes, waitingBytesMax: MiB });
  let isClosed = false;
  const disconnect = (): void => {
    isClosed = true;
  };
  const holder = new Place(room, { peer: { address: "holder" }, disconnect }, false);
  room.take(holder, 90 * MiB);
  holder.sent(0);
  room.wait(new Place(room, { peer: { address: "next" } }, false), 20 * MiB, 0, () => undefined);
  clock.advance(stepMs);
  return { clock, room, holder, isClosed: () => isClosed };
}

function pass(clock: ManualClock, ms: number): void {
  for (let passedMs = 0; passedMs < ms; passedMs += stepMs) clock.advance(stepMs);
}

test("a pause of the server does not count against its clients", () => {
  const { clock, isClosed } = contested();
  // After a pause, timers run before the sockets are looked at.
  clock.advance(10 * stallMs);
  assert(!isClosed());
  pass(clock, stallMs + 500);
  assert(isClosed());
});

test("a client that takes its answer in ever larger steps is closed only when it stops", () => {
  const { clock, holder, isClosed } = contested();
  // A socket reports progress when a third of its buffer is free, and that buffer grows.
  for (const pauseMs of [500, 1500, 2500, 4000, 6000, 9000]) {
    pass(clock, pauseMs);
    assert(!isClosed(), `closed in a pause of ${pauseMs} ms`);
    holder.sent(MiB);
  }
  pass(clock, slowStallMs + 500);
  assert(isClosed());
});

test("a client gets more time while others use the link", () => {
  const { clock, room, isClosed } = contested();
  const other = new Place(room, { peer: { address: "other" } }, false);
  room.take(other, 4 * MiB);
  for (let passedMs = 0; passedMs < sharedStallMs + 1000; passedMs += 1000) {
    assert.equal(isClosed(), passedMs >= sharedStallMs);
    other.sent(64 * KiB);
    pass(clock, 1000);
  }
});

test("a client is not closed while a slow one on its link pauses too", () => {
  const { clock, room, isClosed } = contested();
  const other = new Place(room, { peer: { address: "other" } }, false);
  room.take(other, 4 * MiB);
  other.sent(0);
  pass(clock, 2000);
  other.sent(64 * KiB);
  pass(clock, 7000);
  assert(!isClosed());
  pass(clock, 2000);
  assert(isClosed());
});

test("a client cannot keep a large answer unread by taking small ones", () => {
  const { clock, room, holder, isClosed } = contested();
  for (let passedMs = 0; passedMs < stallMs + 500; passedMs += stepMs) {
    const small = new Place(room, holder.call, false);
    assert(room.tryTake(small, 100 * KiB));
    small.sent(100 * KiB);
    small.done();
    clock.advance(stepMs);
  }
  assert(isClosed());
});

test("a fleet's lists stay within the limit, and a small read passes them", () => {
  const logger = { warn: () => undefined };
  const room = new Room({ clock: new ManualClock(), logger, limitBytes, waitingBytesMax: MiB });
  const ask = (bytes: number): boolean =>
    room.tryTake(new Place(room, { peer: { address: "agent" } }, false), bytes);
  for (const bytes of [900_000, 60_000]) for (let i = 0; i < 5000; i++) ask(bytes);
  assert(room.bytes.main + room.bytes.express <= (7 / 8) * limitBytes);
  assert.deepEqual([ask(60_000), ask(5000)], [false, true]);
});
