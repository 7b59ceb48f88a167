// The gRPC proxy's connections to the members, and the choice of one for each call.

import { shownEndpoint } from "../client/dialer/index.ts";
import { messageOf } from "../lib/caught.ts";
import type { Cancel, Logger } from "../ports/index.ts";
import type { Channel } from "../rpc/client/index.ts";

interface MemberLink {
  readonly endpoint: string;
  readonly channel: Channel;
  /** Its running calls. A link that has left the list is closed after the last one. */
  calls: number;
  isDialling: boolean;
  /** Why the last attempt to connect failed. Undefined after a success. */
  problem: string | undefined;
}

/** Starts a call on the channel, and calls `release` once when that has ended. */
type Use = (channel: Channel, release: () => void) => void;

export class Endpoints {
  readonly #open: (endpoint: string) => Channel;
  readonly #logger: Logger;
  #links: readonly MemberLink[] = [];
  /** Calls that wait for any connection. The server's limit on calls bounds them. */
  readonly #waiting = new Set<Use>();
  #turn = 0;
  /** Set in a branch, which has its root's list and leaves the logging to it. */
  #root: Endpoints | undefined;
  /** The server's limit on connections bounds them. */
  readonly #branches = new Set<Endpoints>();

  constructor(open: (endpoint: string) => Channel, logger: Logger) {
    this.#open = open;
    this.#logger = logger;
  }

  /** Other connections to the same members, so that their calls spend only their own limits. */
  branch(): Endpoints {
    const branch = new Endpoints(this.#open, this.#logger);
    branch.#root = this;
    this.#branches.add(branch);
    // The first call goes to the member that answers first, so each branch dials in another order.
    const list = this.#links.map(({ endpoint }) => endpoint);
    const start = this.#turn++ % list.length;
    branch.set([...list.slice(start), ...list.slice(0, start)]);
    return branch;
  }

  /** Closes each connection of a branch after its last call. */
  close(): void {
    if (this.#root) this.#root.#branches.delete(this);
    this.set([]);
  }

  /** The first endpoint that is connected, or else the first. */
  get first(): string {
    const link = this.#links.find(({ channel }) => channel.isReady) ?? this.#links[0];
    return link?.endpoint ?? "";
  }

  /** Replaces the list. Running calls go on. */
  set(endpoints: readonly string[]): void {
    const before = this.#links;
    const links = [...new Set(endpoints)].map(
      (endpoint): MemberLink =>
        before.find((link) => link.endpoint === endpoint) ?? {
          endpoint,
          channel: this.#open(endpoint),
          calls: 0,
          isDialling: false,
          problem: undefined,
        },
    );
    if (links.length === before.length && links.every((link) => before.includes(link))) return;
    this.#links = links;
    this.#log?.info("using endpoints", { endpoints: endpoints.map(shownEndpoint) });
    for (const link of before) this.#closeIfUnused(link);
    for (const link of links) this.#dial(link);
    for (const branch of this.#branches) branch.set(endpoints);
  }

  /** Calls `use` now, or when a member is connected. The members take turns. */
  connect(use: Use): Cancel {
    this.#dialAll();
    if (!this.#serve(use)) this.#waiting.add(use);
    return () => void this.#waiting.delete(use);
  }

  get #log(): Logger | undefined {
    return this.#root ? undefined : this.#logger;
  }

  #serve(use: Use): boolean {
    const ready = this.#links.filter(({ channel }) => channel.isReady);
    const well = ready.filter(({ channel }) => !channel.isAway);
    // A member that has stepped aside gets calls only if all others have failed.
    const hasHope = this.#links.some(({ channel, problem }) => !channel.isReady && !problem);
    const choice = well.length > 0 || hasHope ? well : ready;
    const link = choice[this.#turn++ % choice.length];
    if (link === undefined) return false;
    link.calls++;
    use(link.channel, () => {
      link.calls--;
      this.#closeIfUnused(link);
    });
    return true;
  }

  #closeIfUnused(link: MemberLink): void {
    if (link.calls === 0 && !this.#links.includes(link)) link.channel[Symbol.dispose]();
  }

  /** The root dials too, so that it logs a member's loss and return. */
  #dialAll(): void {
    for (const link of this.#links) this.#dial(link);
    if (this.#root) this.#root.#dialAll();
  }

  /** The channel pauses between attempts. */
  #dial(link: MemberLink): void {
    if (link.isDialling || link.channel.isReady) return;
    link.isDialling = true;
    const done = (problem: string | undefined): void => {
      link.isDialling = false;
      if (!this.#links.includes(link)) return;
      const fields = { endpoint: shownEndpoint(link.endpoint) };
      if (problem === undefined) this.#log?.info("connected to a member", fields);
      else if (problem !== link.problem) {
        this.#log?.warn("cannot connect to a member", { ...fields, error: problem });
      }
      link.problem = problem;
      for (const use of this.#waiting) {
        if (!this.#serve(use)) break;
        this.#waiting.delete(use);
      }
      if (this.#waiting.size > 0) this.#dialAll();
    };
    link.channel.ready().then(
      () => done(undefined),
      (error) => done(messageOf(error)),
    );
  }
}
