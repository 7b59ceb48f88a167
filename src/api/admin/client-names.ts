/**
 * Remembers the common names of the certificates that connect to the client port. The operator
 * reads them before it enables authentication. The work is done when a connection opens or closes.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../ports/index.ts";
import type { Member } from "../../server/index.ts";
import { commonNameOf } from "../v3/index.ts";

const keptMs = 24 * 3_600_000;
const namesMax = 256;
/** RFC 5280 allows 64 characters. */
const nameLengthMax = 256;

interface NameUse {
  connections: number;
  /** When the last connection closed. */
  closedMs: number;
  gatewayMs: number;
}

/** Times are relative, so that the reader's clock need not agree with the member's. */
interface ClientNamesReport {
  /** How long this process has recorded names. */
  readonly recordedSeconds: number;
  /** False if a name of the last 24 hours did not fit. */
  readonly complete: boolean;
  /** Clients can also connect without a certificate. They have no name. */
  readonly anonymous: boolean;
  readonly clients: readonly {
    readonly name: string;
    readonly connections: number;
    /** Zero while a connection is open. */
    readonly idleSeconds: number;
    readonly gateway: boolean;
    /** The time since its last request to the gateway. Present if `gateway` is true. */
    readonly gatewayIdleSeconds?: number;
  }[];
}

export class ClientNames {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #anonymous: boolean;
  readonly #startedMs: number;
  readonly #names = new Map<string, NameUse>();
  /** The names that did not fit, together. */
  readonly #others = unused();

  /** `anonymous`: a client listener accepts connections without a certificate. */
  constructor(clock: Pick<Clock, "nowMs">, anonymous: boolean) {
    this.#clock = clock;
    this.#anonymous = anonymous;
    this.#startedMs = clock.nowMs();
  }

  /** Ignores a connection without a verified certificate. */
  connected(socket: Socket): void {
    const name = commonNameOf(socket);
    if (name !== undefined) socket.once("close", this.opened(name));
  }

  /** Counts a connection of this name. Call the result when it closes. */
  opened(name: string): () => void {
    const use = this.#names.get(name) ?? this.#add(name);
    use.connections++;
    return () => {
      use.connections--;
      use.closedMs = this.#clock.nowMs();
    };
  }

  /** Once authentication is on, the JSON gateway refuses every certificate that has a name. */
  usedGateway(socket: Socket): void {
    const name = commonNameOf(socket);
    const use = name === undefined ? undefined : this.#names.get(name);
    if (use !== undefined) use.gatewayMs = this.#clock.nowMs();
  }

  report(): ClientNamesReport {
    this.#expire();
    const nowMs = this.#clock.nowMs();
    return {
      recordedSeconds: Math.floor((nowMs - this.#startedMs) / 1000),
      complete: !this.#isRecent(this.#others),
      anonymous: this.#anonymous,
      clients: [...this.#names].map(([name, { connections, closedMs, gatewayMs }]) => ({
        name,
        connections,
        idleSeconds: connections > 0 ? 0 : Math.floor((nowMs - closedMs) / 1000),
        ...(nowMs - gatewayMs < keptMs
          ? { gateway: true, gatewayIdleSeconds: Math.floor((nowMs - gatewayMs) / 1000) }
          : { gateway: false }),
      })),
    };
  }

  #add(name: string): NameUse {
    if (this.#names.size >= namesMax) this.#expire();
    if (this.#names.size >= namesMax || name.length > nameLengthMax) return this.#others;
    const use = unused();
    this.#names.set(name, use);
    return use;
  }

  #expire(): void {
    for (const [name, use] of this.#names) if (!this.#isRecent(use)) this.#names.delete(name);
  }

  #isRecent({ connections, closedMs }: NameUse): boolean {
    return connections > 0 || this.#clock.nowMs() - closedMs < keptMs;
  }
}

const unused = (): NameUse => ({
  connections: 0,
  closedMs: Number.NEGATIVE_INFINITY,
  gatewayMs: Number.NEGATIVE_INFINITY,
});

/**
 * The page /quoin/auth, from this member's own state. While authentication is on, only a user with
 * the role root gets the names. A member that is not published may not know yet that it is on.
 */
export function authJson(member: Member, names: ClientNames, username = ""): string {
  const { store } = member.state.auth;
  const { enabled, revision } = store;
  const isKnown = enabled || member.isPublished;
  const isRoot = isKnown && store.checkAdmin({ username, revision }) === undefined;
  return JSON.stringify({ enabled, revision, ...(isRoot ? { names: names.report() } : {}) });
}
