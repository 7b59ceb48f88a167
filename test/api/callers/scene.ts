/** A member whose time stands still, and whose work and calls are counted. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { type AddressInfo, connect, Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { apiMethods, Gateway, v2Api } from "../../../src/api/index.ts";
import { LocalClient, type Origin } from "../../../src/api/local/index.ts";
import { createClock } from "../../../src/io/index.ts";
import type { Clock, Engine } from "../../../src/ports/index.ts";
import type { Method } from "../../../src/rpc/index.ts";
import { boot, Member, type MemberOptions, Passwords } from "../../../src/server/index.ts";
import { openRocksEngine } from "../../../src/storage/backend/index.ts";
import { memberPorts, silent } from "../../server/rig.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** The keys of a turn, and the rows of a chunk from the engine. */
export const stepKeys = 20;

/** Timers run, but no request times out until `time` is moved. */
class Meter implements Clock {
  time = 1;
  /** Chunks that scans have read. */
  chunks = 0;
  /** The most turns in a row of which each scheduled the next. Background work has few. */
  longestChain = 0;
  /** Turns that are scheduled, and chunks that are being read. */
  #busy = 0;
  #chain = 0;
  #resets = 0;
  readonly after = createClock().after;
  readonly wallMs = (): number => Date.now();
  readonly nowMs = (): number => this.time;

  get isIdle(): boolean {
    return this.#busy === 0;
  }

  reset(): void {
    this.chunks = 0;
    this.longestChain = 0;
    this.#resets++;
  }

  soon(f: () => void): void {
    const chain = this.#chain + 1;
    const resets = this.#resets;
    this.#busy++;
    setImmediate(() => {
      this.#chain = resets === this.#resets ? chain : 1;
      this.longestChain = Math.max(this.longestChain, this.#chain);
      f();
      this.#chain = 0;
      this.#busy--;
    });
  }

  readonly openEngine = async (dir: string): Promise<Engine> => {
    const engine = await openRocksEngine(dir);
    const snapshot = engine.snapshot.bind(engine);
    engine.snapshot = () => {
      const view = snapshot();
      const scan = view.scan.bind(view);
      view.scan = (range) => this.#counted(scan({ ...range, chunkRows: stepKeys }));
      return view;
    };
    return engine;
  };

  async *#counted<T>(chunks: AsyncIterable<T>): AsyncGenerator<T> {
    for await (const chunk of chunks) {
      this.chunks++;
      yield chunk;
    }
  }
}

/** Ends a call from the client's side. */
export interface OpenCall {
  cancel(): void;
  /** Lets the server notice that the deadline has passed. */
  expire(): void;
}

export class Scene implements AsyncDisposable {
  readonly member: Member;
  readonly meter: Meter;
  readonly methods: ReadonlyMap<string, Method>;
  /** What handlers were given: calls and HTTP responses. */
  #given: WeakRef<object>[] = [];
  readonly #http: Server;

  private constructor(member: Member, meter: Meter) {
    this.member = member;
    this.meter = meter;
    const { random, logger } = memberPorts();
    const shared = { member, clock: meter, logger, passwords: new Passwords({ cost: 4 }) };
    const methods = apiMethods({ ...shared, random, watchProgressMs: 100 });
    this.methods = new Map([...methods].map(([path, method]) => [path, this.#watched(method)]));
    const gateway = new Gateway({
      logger: silent,
      methods: this.methods,
      clock: meter,
      requestBytesMax: 1 << 20,
    });
    const v2 = v2Api({ ...shared, heldBytesMax: 1 << 26, clientCertAuth: false });
    this.#http = createServer((request, response) => {
      if (gateway.serve(request, response)) return;
      this.#given.push(new WeakRef(response));
      v2.serve(request, response);
    });
  }

  static async start(options: MemberOptions): Promise<Scene> {
    const meter = new Meter();
    const ports = memberPorts({ clock: meter, openEngine: meter.openEngine });
    const sized = { ...options, keysOfTurn: stepKeys, snapshotCount: 1e6 };
    const scene = new Scene(new Member(sized, ports, await boot(sized, ports)), meter);
    scene.member.start();
    await once(scene.#http.listen(0, "127.0.0.1"), "listening");
    return scene;
  }

  /** Forgets the calls so far, so that one leak does not fail all later tests. */
  forget(): void {
    this.#given = [];
  }

  /** How many calls and responses something still refers to. */
  retained(): number {
    collectGarbage();
    this.#given = this.#given.filter((given) => given.deref() !== undefined);
    return this.#given.length;
  }

  /**
   * Begins a call that requires a leader only if it is a stream. Its deadline is due at once, but
   * is noticed only at `expire`, as by a coarse timer.
   */
  open(path: string, request: Uint8Array | undefined, done = (): void => undefined): OpenCall {
    let expire = (): void => undefined;
    const after = (_ms: number, f: () => void) => {
      expire = f;
      return () => undefined;
    };
    const client = new LocalClient(this.methods, { ...createClock(), after });
    const isStream = this.methods.get(path)?.kind === "stream";
    const origin: Origin = {
      peer: { address: "test", socket: new Socket() },
      metadata: {
        get: (name) => (isStream && name === "hasleader" ? "true" : undefined),
        getAll: () => [],
      },
      authority: "",
      deadlineMs: this.meter.time,
    };
    if (!isStream) {
      return { cancel: client.unary(path, request ?? Buffer.of(), origin, done), expire };
    }
    const stream = client.stream(path, origin, { message: () => undefined, end: done });
    if (request !== undefined) stream.write(request);
    return { cancel: () => stream.cancel(), expire };
  }

  /** Sends raw HTTP/1.1. Resolves when a handler has the request, with a function that disconnects. */
  async send(text: string): Promise<() => Promise<void>> {
    const before = this.#given.length;
    const accepted = once(this.#http, "connection");
    const socket = connect((this.#http.address() as AddressInfo).port, "127.0.0.1");
    socket.on("error", () => undefined).write(text);
    const [served] = (await accepted) as [Socket];
    while (this.#given.length === before) await nextTurn();
    return async () => {
      const closed = new Promise((resolve) => served.on("close", resolve));
      socket.resetAndDestroy();
      await closed;
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#http.close().closeAllConnections();
    await this.member.stop();
  }

  #watched(method: Method): Method {
    const seen = <T extends object>(call: T): T => {
      this.#given.push(new WeakRef(call));
      return call;
    };
    return method.kind === "unary"
      ? { kind: "unary", handle: (request, call) => method.handle(request, seen(call)) }
      : { ...method, open: (call) => method.open(seen(call)) };
  }
}
