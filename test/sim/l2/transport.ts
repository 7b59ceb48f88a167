/**
 * Replaces src/peer in the simulation. Carries encoded Raft messages, snapshots, and requests to
 * the peer port.
 */
import { likeEtcds } from "../../../rigs/storage/made-snapshot.ts";
import { type Message, MessageType } from "../../../src/core/raft/types.ts";
import { type ClusterId, hexId, type MemberId, noMember } from "../../../src/core/types.ts";
import { raftpb } from "../../../src/proto/index.ts";
import type { AskPeer, Transport, TransportHandler } from "../../../src/server/index.ts";
import type { MemberPorts } from "../../../src/server/options.ts";
import { show } from "../l1/cluster.ts";
import type { SimNetwork } from "../ports/network.ts";
import type { SimRandom } from "../random.ts";
import { type Actor, Violation, type World } from "../world.ts";

export type Packet =
  | {
      readonly kind: "raft";
      readonly from: MemberId;
      readonly fromSlot: number;
      readonly to: MemberId;
      readonly bytes: Uint8Array;
    }
  /** Notifies member `to` that it was removed. */
  | { readonly kind: "gone"; readonly to: MemberId }
  | WireRequest
  | { readonly kind: "answer"; readonly request: WireRequest; readonly answer: WireResponse };

interface WireRequest {
  readonly kind: "ask";
  /** Only this process gets the answer. Its successor uses the same call numbers. */
  readonly asker: Wire;
  readonly call: number;
  readonly path: string;
  readonly body: Uint8Array;
  /** The file of a snapshot request. `body` is then the MsgSnap. */
  readonly chunks?: readonly Uint8Array[];
  readonly isCopy?: boolean;
  readonly isDamaged?: boolean;
  readonly from?: MemberId;
}

export interface WireResponse {
  readonly status: number;
  readonly body: Uint8Array;
  readonly clusterId?: ClusterId;
}

/** Added to a slot to get its separate endpoint for snapshots and requests. */
export const sideLine = 100;

export const urlOf = (slot: number): string => `http://m${slot}:2380`;
const slotOf = (url: string): number => Number(/m(\d+)/.exec(url)?.[1]);

export interface WireOptions {
  readonly world: World;
  readonly network: SimNetwork<Packet>;
  readonly actor: Actor;
  readonly slot: number;
  readonly random: SimRandom;
  readonly calm: () => boolean;
  /** Whether snapshots take long to send. */
  readonly isSlow: boolean;
  /** Whether some copies get a flipped bit on their way. */
  readonly flipsBits: boolean;
  readonly onStall: () => void;
  readonly onStored: (form: "copy" | "bolt") => void;
  readonly onFlip: () => void;
  /** Gets the errors that fail a request or a snapshot. Raft would only try again. */
  readonly onError: (error: Error) => void;
  /** The virtual time (us) at which a process started. Undefined while it is down. */
  readonly upSince: (slot: number) => number | undefined;
  readonly nowMs: () => number;
  /** Serves another member's request to the peer port. */
  readonly route: (path: string, body: Uint8Array) => Promise<WireResponse> | undefined;
}

/** The network connections of one process. */
export class Wire implements Transport {
  readonly #options: WireOptions;
  readonly #peers = new Map<MemberId, { slot: number; since: number }>();
  readonly #remotes = new Map<MemberId, number>();
  readonly #calls = new Map<number, (answer: WireResponse) => void>();
  /** The peers to which a snapshot is being sent. */
  readonly #snapshotPeers = new Set<MemberId>();
  #nextCall = 1;
  #handler: TransportHandler | undefined;
  #self: MemberId = noMember;

  constructor(options: WireOptions) {
    this.#options = options;
    const { network, slot, actor } = options;
    network.attach(slot, actor, (p) => this.#arrived(p, slot));
    network.attach(slot + sideLine, actor, (p) => this.#arrived(p, slot));
  }

  bind(self: MemberId, handler: TransportHandler): this {
    this.#self = self;
    this.#handler = handler;
    return this;
  }

  addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.#peers.has(id) || id === this.#self) return;
    this.#remotes.delete(id);
    this.#peers.set(id, { slot: slotOf(urls[0] ?? ""), since: this.#options.nowMs() });
  }

  updatePeer(): void {}

  removePeer(id: MemberId): void {
    this.#peers.delete(id);
    this.#remotes.delete(id);
  }

  addRemote(id: MemberId, urls: readonly string[]): void {
    if (this.#peers.has(id) || id === this.#self) return;
    this.#remotes.set(id, slotOf(urls[0] ?? ""));
  }

  /** As in the real transport, an idle connection counts as active. */
  activeSince(id: MemberId): number | undefined {
    const peer = this.#peers.get(id);
    const { network, slot, upSince } = this.#options;
    if (peer === undefined || upSince(peer.slot) === undefined) return undefined;
    if (network.isCut(slot, peer.slot) || network.isCut(peer.slot, slot)) return undefined;
    return peer.since;
  }

  send(messages: readonly Message[]): void {
    if (this.#options.actor.dead) return;
    for (const m of messages) {
      const to = this.#peers.get(m.to)?.slot ?? this.#remotes.get(m.to);
      if (to === undefined) continue;
      if (m.type === MessageType.MsgSnap) this.#sendSnapshot(m, to);
      else this.#sendMessage(m, to);
    }
  }

  /** The process of a peer is gone, and its kernel has closed the connections. */
  peerDied(slot: number): void {
    for (const [id, peer] of this.#peers) {
      if (peer.slot === slot) this.#handler?.onHungUp(id);
    }
  }

  readonly ask: AskPeer = async (url, question) => {
    const { body = new Uint8Array(0), path, timeoutMs } = question;
    const answer = await this.#call(slotOf(url), { path, body }, timeoutMs);
    const cluster = answer.clusterId === undefined ? undefined : hexId(answer.clusterId);
    return { ...answer, headers: { "x-etcd-cluster-id": cluster } };
  };

  async *fetchMembers(urls: readonly string[]): ReturnType<MemberPorts["fetchMembers"]> {
    for (const url of urls) {
      const question = { path: "/members", body: new Uint8Array(0) };
      const answer = await this.#call(slotOf(url), question, 1000).catch(() => undefined);
      if (answer?.status !== 200 || answer.clusterId === undefined) continue;
      yield { url, clusterId: answer.clusterId, body: answer.body };
    }
  }

  #sendMessage(m: Message, to: number): void {
    const { network, slot, world, actor, random } = this.#options;
    const bytes = encode(m);
    const packet: Packet = { kind: "raft", from: this.#self, fromSlot: slot, to: m.to, bytes };
    const once = m.type === MessageType.MsgProp;
    if (network.send(slot, to, packet, () => show(m), 0, once) || !random.chance(50)) return;
    world.after(500, actor, "unreachable", () => this.#handler?.onUnreachable(m.to));
  }

  /** As in src/peer, a peer gets one snapshot at a time, and a second one fails. */
  #sendSnapshot(m: Message, to: number): void {
    if (this.#snapshotPeers.has(m.to)) {
      const { world, actor } = this.#options;
      world.after(0, actor, "soon", () => this.#handler?.onSnapshotSent(m.to, false));
      return;
    }
    this.#snapshotPeers.add(m.to);
    const end = (ok: boolean): void => {
      this.#snapshotPeers.delete(m.to);
      this.#handler?.onSnapshotSent(m.to, ok);
    };
    this.#transfer(m, to).then(end, (error: Error) => {
      this.#options.onError(error);
      end(false);
    });
  }

  async #transfer(m: Message, to: number): Promise<boolean> {
    const handler = this.#handler as TransportHandler;
    const out = await handler.openSnapshot(m);
    try {
      const chunks: Uint8Array[] = [];
      for await (const chunk of out.chunks) {
        chunks.push(chunk.slice());
        if (this.#options.isSlow && chunks.length === 1) await this.#stall(out.signal);
      }
      const size = chunks.reduce((n, c) => n + c.byteLength, 0);
      if (size !== out.sizeBytes)
        throw new Violation(`a file of ${size}, not ${out.sizeBytes} bytes`);
      const isCopy = out.form === "copy";
      const isDamaged = isCopy && this.#mayFlipBit(chunks);
      const question = { path: "/raft/snapshot", body: encode(out.message), chunks, isCopy };
      const answer = await this.#call(to, { ...question, isDamaged, from: this.#self }, 5000);
      return answer.status === 200;
    } finally {
      await out.close();
    }
  }

  #mayFlipBit(chunks: Uint8Array[]): boolean {
    // Also after the faults, because the next snapshot is then no copy.
    const { random, flipsBits, onFlip } = this.#options;
    if (!flipsBits || !random.chance(25)) return false;
    const i = random.below(chunks.length);
    const chunk = new Uint8Array(chunks[i] as Uint8Array);
    chunk[random.below(chunk.length)]! ^= 1 << random.below(8);
    chunks[i] = chunk;
    onFlip();
    return true;
  }

  /** Waits like a sender whose receiver reads nothing. The wait is shorter after the faults. */
  #stall(signal: AbortSignal | undefined): Promise<void> {
    const { world, actor, random, calm, onStall } = this.#options;
    onStall();
    return new Promise((resolve, reject) => {
      world.after(random.between(300_000, calm() ? 600_000 : 9_000_000), actor, "chunk", resolve);
      signal?.addEventListener("abort", () => reject(signal.reason), { once: true });
    });
  }

  #call(
    to: number,
    q: Omit<WireRequest, "kind" | "asker" | "call">,
    timeoutMs: number,
  ): Promise<WireResponse> {
    const { network, slot, world, actor, random, calm } = this.#options;
    const call = this.#nextCall++;
    return new Promise((resolve, reject) => {
      const fail = () => {
        this.#calls.delete(call);
        reject(new Error("no answer"));
      };
      const cancel = world.after(timeoutMs * 1000, actor, "call timed out", fail);
      this.#calls.set(call, (answer) => {
        cancel();
        this.#calls.delete(call);
        resolve(answer);
      });
      const from = slot + sideLine;
      const extraUs = q.chunks !== undefined && !calm() ? random.below(100_000) : 0;
      const packet: Packet = { ...q, kind: "ask", asker: this, call: slot * 1e6 + call };
      // A lost request models a broken connection, so the caller gets an error.
      if (network.send(from, to + sideLine, packet, () => `ask ${q.path}`, extraUs, true)) return;
      cancel();
      world.after(1_000, actor, "connection broke", fail);
    });
  }

  #arrived(packet: Packet, slot: number): void {
    if (packet.kind === "raft") this.#raft(packet);
    else if (packet.kind === "gone") {
      if (packet.to === this.#self) this.#handler?.onRemoved();
    } else if (packet.kind === "answer") {
      const { asker, call } = packet.request;
      if (asker === this) this.#calls.get(call % 1e6)?.(packet.answer);
    } else this.#answer(packet, slot);
  }

  #raft(packet: Extract<Packet, { kind: "raft" }>): void {
    const handler = this.#handler;
    if (handler === undefined || packet.to !== this.#self) return;
    if (handler.isRemoved(packet.from)) {
      const { network, slot } = this.#options;
      const gone: Packet = { kind: "gone", to: packet.from };
      network.send(slot, packet.fromSlot, gone, () => "gone");
      return;
    }
    this.addRemote(packet.from, [urlOf(packet.fromSlot)]);
    handler.onMessages([raftpb.decodeMessage(packet.bytes) as Message]);
  }

  /** A call's number is the caller's slot times a million, plus a counter. */
  #answer(q: WireRequest, slot: number): void {
    const { network, world, actor } = this.#options;
    const caller = Math.floor(q.call / 1e6);
    const reply = (answer: WireResponse) => {
      if (actor.dead) return;
      const packet: Packet = { kind: "answer", request: q, answer };
      network.send(slot + sideLine, caller + sideLine, packet, () => "answer", 0, true);
    };
    const work =
      q.chunks === undefined
        ? this.#options.route(q.path, q.body)
        : this.#receive(q, () => new Promise<void>((f) => world.after(200, actor, "chunk", f)));
    if (work === undefined) reply({ status: 503, body: new Uint8Array(0) });
    else
      work.then(reply, (error: Error) => {
        this.#options.onError(error);
        reply({ status: 500, body: new Uint8Array(0) });
      });
  }

  async #receive(q: WireRequest, pause: () => Promise<void>): Promise<WireResponse> {
    const handler = this.#handler;
    const message = raftpb.decodeMessage(q.body) as Message;
    const none = new Uint8Array(0);
    if (handler === undefined || message.to !== this.#self) return { status: 412, body: none };
    if (q.from !== undefined && handler.isRemoved(q.from)) return { status: 410, body: none };
    const breaks = !this.#options.calm() && this.#options.random.chance(15);
    async function* body(): AsyncGenerator<Uint8Array> {
      let n = 0;
      for (const chunk of q.chunks ?? []) {
        await pause();
        if (breaks && ++n > 1) throw new Error("the sender broke off");
        yield chunk;
      }
    }
    const isLikeEtcds = !q.isCopy && this.#options.random.chance(30);
    const form = q.isCopy ? "copy" : "bolt";
    await handler.receiveSnapshot(message, isLikeEtcds ? likeEtcds(body()) : body(), form);
    if (q.isDamaged) throw new Violation("a damaged copy was stored");
    this.#options.onStored(form);
    handler.onMessages([message]);
    return { status: 200, body: none };
  }
}

const encode = (m: Message): Uint8Array =>
  raftpb.encodeMessage(m as Parameters<typeof raftpb.encodeMessage>[0]).slice();
