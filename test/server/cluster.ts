/** Runs several members in this process, with real files and an in-memory network. */

import { join } from "node:path";
import { likeEtcds } from "../../rigs/storage/made-snapshot.ts";
import { membersJson, parseInitialCluster } from "../../src/core/membership/index.ts";
import { type Message, MessageType } from "../../src/core/raft/index.ts";
import { hexId, type MemberId } from "../../src/core/types.ts";
import {
  type AskPeer,
  boot,
  Member,
  type MemberOptions,
  type MemberPorts,
  memberRoutes,
  type Transport,
  type TransportHandler,
} from "../../src/server/index.ts";
import { memberOptions, memberPorts } from "./rig.ts";

/** Delivers messages between members. A member in `cutOff` neither sends nor receives. */
export class Wires {
  readonly #handlers = new Map<MemberId, TransportHandler>();
  readonly #members = new Map<string, Member>();
  readonly cutOff = new Set<MemberId>();
  /** Makes receivers store a snapshot as a file, and import it when they install it. */
  hasEtcdsSnapshots = false;
  /** Path and URL of each peer request that was answered. */
  readonly answered: string[] = [];
  /** Peer requests for these paths get status 404, as from an older member. */
  readonly unknownPaths = new Set<string>();
  /** While false, peer requests get no answer. Raft messages are still delivered. */
  answers = true;
  /** A message for which this is false is lost. */
  delivers: (m: Message) => boolean = () => true;
  /** The peers that each member has added to its transport. */
  readonly peers = new Map<MemberId, Map<MemberId, string>>();

  transport(self: MemberId, handler: TransportHandler): Transport {
    this.#handlers.set(self, handler);
    const peers = new Map<MemberId, string>();
    this.peers.set(self, peers);
    return {
      addPeer: (id, urls) => void (peers.has(id) || peers.set(id, urls.join())),
      updatePeer: (id, urls) => void (peers.has(id) && peers.set(id, urls.join())),
      removePeer: (id) => void peers.delete(id),
      addRemote: () => undefined,
      activeSince: (id) => (this.#handlers.has(id) && !this.cutOff.has(id) ? -1e9 : undefined),
      send: (messages) => {
        for (const m of messages) setImmediate(() => this.#deliver(self, m));
      },
    };
  }

  register(url: string, member: Member): void {
    this.#members.set(url, member);
  }

  /** From now on a member of another cluster answers at this URL. */
  replace(url: string, member: Member): void {
    this.#members.set(url, member);
    this.#handlers.set(member.id, member);
  }

  forget(member: Member): void {
    this.#handlers.delete(member.id);
  }

  memberAt(url: string): Member | undefined {
    const member = this.#members.get(url);
    return member !== undefined && this.#handlers.has(member.id) ? member : undefined;
  }

  #deliver(from: MemberId, m: Message): void {
    const to = this.#handlers.get(m.to);
    const sender = this.#handlers.get(from);
    if (to === undefined || sender === undefined) return;
    const lost = this.cutOff.has(from) || this.cutOff.has(m.to) || !this.delivers(m);
    if (m.type !== MessageType.MsgSnap) {
      if (!lost) to.onMessages([m]);
      return;
    }
    const sent = lost
      ? Promise.reject(new Error("cut off"))
      : carry(m, sender, to, this.hasEtcdsSnapshots);
    sent.then(
      () => sender.onSnapshotSent(m.to, true),
      () => sender.onSnapshotSent(m.to, false),
    );
  }

  askPeer(self: () => MemberId | undefined): AskPeer {
    return async (url, question) => {
      const member = this.memberAt(url);
      const from = self();
      const lost = from !== undefined && this.cutOff.has(from);
      if (!this.answers || member === undefined || lost || this.cutOff.has(member.id)) {
        throw new Error("no answer");
      }
      const routes = memberRoutes(member);
      const body = question.body ?? new Uint8Array(0);
      const promoted = /^\/members\/promote\/(\d+)$/.exec(question.path)?.[1];
      const byPath = {
        "/leases": routes.leases,
        "/leases/internal": routes.leasesInternal,
        "/members/hashkv": routes.hashKv,
        "/quoin/leases": routes.leaseBatch,
        "/version": routes.version,
      };
      const route = this.unknownPaths.has(question.path)
        ? undefined
        : byPath[question.path as keyof typeof byPath];
      const answer =
        promoted !== undefined
          ? await routes.promote(BigInt(promoted) as MemberId, question.headers)
          : ((await route?.({ body })) ?? { status: 404, body: "404 page not found" });
      this.answered.push(`${question.path} ${url}`);
      const headers = { "x-etcd-cluster-id": hexId(member.clusterId) };
      return { status: answer.status, headers, body: Buffer.from(answer.body) };
    };
  }
}

async function carry(
  m: Message,
  from: TransportHandler,
  to: TransportHandler,
  isLikeEtcds: boolean,
): Promise<void> {
  const snapshot = await from.openSnapshot(m);
  try {
    await to.receiveSnapshot(
      snapshot.message,
      isLikeEtcds && snapshot.form === "bolt" ? likeEtcds(snapshot.chunks) : snapshot.chunks,
      snapshot.form,
    );
    to.onMessages([snapshot.message]);
  } finally {
    await snapshot.close();
  }
}

const urlOf = (i: number): string => `http://127.0.0.1:${i}`;
const nameOf = (i: number): string => `m${i}`;

/** A cluster whose members are started one by one. */
export class TestCluster {
  readonly wires = new Wires();
  readonly #dir: string;
  readonly #change: Partial<MemberOptions>;
  readonly running: Member[] = [];

  constructor(dir: string, change: Partial<MemberOptions> = {}) {
    this.#dir = dir;
    this.#change = change;
  }

  /** Starts members 1 to `size` as a new cluster, and waits until they are ready. */
  async form(size: number): Promise<Member[]> {
    const all = Array.from({ length: size }, (_, i) => i + 1);
    const members = await Promise.all(all.map((i) => this.start(i, all, "new")));
    await Promise.all(members.map((m) => ready(m)));
    return members;
  }

  /** Boots and starts member `i`. Its number is also the port of its peer URL. */
  async start(
    i: number,
    all: readonly number[],
    state: "new" | "existing",
    change: Partial<MemberPorts> = {},
  ): Promise<Member> {
    const initial = parseInitialCluster(all.map((n) => `${nameOf(n)}=${urlOf(n)}`).join());
    if (!initial.ok) throw new Error(initial.error);
    const options = memberOptions(join(this.#dir, nameOf(i)), {
      name: nameOf(i),
      initialCluster: initial.value,
      initialClusterState: state,
      initialAdvertisePeerUrls: [urlOf(i)],
      strictReconfigCheck: false,
      ...this.#change,
    });
    let self: MemberId | undefined;
    const ports: MemberPorts = memberPorts({
      createTransport: (ids, handler) => {
        self = ids.memberId;
        return this.wires.transport(ids.memberId, handler);
      },
      askPeer: this.wires.askPeer(() => self),
      fetchMembers: (urls) =>
        ReadableStream.from(
          urls.flatMap((url) => {
            const member = this.wires.memberAt(url);
            if (member === undefined) return [];
            const body = Buffer.from(membersJson(member.members()));
            return [{ url, clusterId: member.clusterId, body }];
          }),
        ),
      ...change,
    });
    const member = new Member(options, ports, await boot(options, ports));
    this.wires.register(urlOf(i), member);
    this.running.push(member);
    member.start();
    return member;
  }

  async stop(member: Member): Promise<void> {
    this.wires.forget(member);
    this.running.splice(this.running.indexOf(member), 1);
    await member.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of [...this.running]) await this.stop(member);
  }
}

const ready = (member: Member): Promise<void> =>
  new Promise((resolve) => member.whenReady(resolve));

/** A promise instead of a callback. */
export function answer<T>(
  f: (reply: (error: Error | undefined, value?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    f((error, value) => (error === undefined ? resolve(value as T) : reject(error)));
  });
}
