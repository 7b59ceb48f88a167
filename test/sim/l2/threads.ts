/** The family "threads": each member gets a client thread, through which watchers and token clients call it. */
import { v3Methods } from "../../../src/api/v3/index.ts";
import type { WatchRecord, WatchStream } from "../../../src/core/mvcc/index.ts";
import { EtcdError, rpcpb } from "../../../src/proto/index.ts";
import type { Method } from "../../../src/rpc/index.ts";
import type { Member } from "../../../src/server/index.ts";
import { SimClock } from "../ports/clock.ts";
import { SimThread } from "../ports/thread.ts";
import type { SimRandom } from "../random.ts";
import type { World2 } from "./cluster.ts";
import type { Host } from "./host.ts";

/** What a watcher uses of a stream. */
export type WatchSource = Pick<
  WatchStream,
  "create" | "take" | "requestProgress" | "close" | "queuedBytes"
>;

const silent = { debug() {}, info() {}, warn() {}, error() {}, child: () => silent };

export class Threads {
  readonly #cluster: World2;
  readonly #random: SimRandom;
  readonly #forWatches = new Map<Host, SimThread>();

  constructor(w: World2) {
    this.#cluster = w;
    const random = w.world.random.fork("threads");
    this.#random = random;
    w.onBoot.push((host, member: Member) => {
      const clock = new SimClock(w.world, host.actor);
      const context = { member, clock, random, logger: silent, watchProgressMs: 600_000 };
      this.#forWatches.set(host, this.start(host, (w.module.v3Methods ?? v3Methods)(context)));
    });
  }

  start({ actor }: Host, methods: ReadonlyMap<string, Method>): SimThread {
    const w = this.#cluster;
    const thread = new SimThread(w.world, actor, this.#random, methods);
    thread.onFull = () => w.happened("a thread is a window behind");
    return thread;
  }

  /** A stream of the Watch service. The client reads no further until it has taken what arrived. */
  watch(host: Host, onReadable: () => void, onSentAway: () => void): WatchSource {
    const w = this.#cluster;
    const records: WatchRecord[] = [];
    const stream = (this.#forWatches.get(host) as SimThread).open("/etcdserverpb.Watch/Watch", {
      message: (parts) => {
        const { header, ...response } = rpcpb.decodeEncodedWatchResponse(Buffer.concat(parts));
        if (response.events.length > 0) w.happened("events through a thread");
        records.push({ ...response, revision: header?.revision ?? 0 } as WatchRecord);
        stream.readable = false;
        onReadable();
      },
      end: (failure) => {
        if (failure?.message === new EtcdError("SteppedAside").message) onSentAway();
        else w.fail(`a watch at ${host.name} ended: ${failure?.message}`);
      },
    });
    const ask = (request: Partial<rpcpb.WatchRequest>): void =>
      stream.write(rpcpb.encodeWatchRequest(rpcpb.newWatchRequest(request)));
    return {
      queuedBytes: 0,
      create: (createRequest) => ask({ createRequest: createRequest as rpcpb.WatchCreateRequest }),
      requestProgress: () => ask({ progressRequest: {} }),
      close: () => stream.cancel(),
      take: () => {
        stream.readable = true;
        return records.splice(0);
      },
    };
  }
}
