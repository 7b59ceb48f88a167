/**
 * The version gate. An older release, or etcd itself, would show v2's keys to v3 clients and let them delete those.
 * So v2 writes only while every member is known to hide them.
 */
import type { Member } from "../../core/membership/index.ts";
import { hexId, type MemberId } from "../../core/types.ts";
import {
  type Batch,
  membersKey,
  type Rows,
  type V2Error,
  v2Error,
} from "../../core/v2store/index.ts";
import { fromLatin1, toLatin1 } from "../../lib/bytes/bytes.ts";
import { capabilitiesOf } from "../capabilities.ts";
import { requestTimeoutMs } from "../options.ts";
import type { V2Host } from "./host.ts";

/** What a member that hides v2's keys adds to /version on its peer port. */
export const v2Capability = { v2: "hidden" } as const;

type Answer = "hides" | "shows" | "none";

export class VersionGate {
  readonly #host: V2Host;
  /** The latest answers of current members. */
  readonly #answers = new Map<MemberId, Answer>();
  readonly #questions = new Map<MemberId, Promise<void>>();

  constructor(host: V2Host) {
    this.#host = host;
  }

  /** The members that keep the gate closed. */
  unconfirmed(rows: Pick<Rows, "get">): Member[] {
    const stored = storedIds(rows);
    return this.#host.state.cluster.members().filter((member) => {
      // An added member has no name and serves no clients until it has started. Only a store that has never been
      // written waits for such a member, and only for a voter.
      if (member.name === "" && (stored.length > 0 || member.isLearner)) return false;
      return !this.#isConfirmed(member, stored);
    });
  }

  /** Stores new confirmations, so that a later leader need not reach those members. */
  record(batch: Batch): void {
    const stored = storedIds(batch);
    const confirmed = this.#host.state.cluster
      .members()
      .filter((m) => this.#isConfirmed(m, stored));
    const ids = confirmed.map((m) => hexId(m.id));
    if (ids.some((id) => !stored.includes(id))) batch.setRow(membersKey, fromLatin1(ids.join(",")));
  }

  /** Asks the members for their version. Resolves to the refusal if one is still unconfirmed. Never rejects. */
  async ask(members: readonly Member[]): Promise<V2Error | undefined> {
    for (const id of this.#answers.keys()) {
      if (this.#host.state.cluster.member(id) === undefined) this.#answers.delete(id);
    }
    await Promise.all(members.map((member) => this.#askOnce(member)));
    const answers = members.map(({ id }) => [id, this.#answers.get(id) ?? "none"] as const);
    const unconfirmed = answers.filter(([, answer]) => answer !== "hides");
    return unconfirmed.length === 0 ? undefined : gateRefusal(unconfirmed);
  }

  #isConfirmed({ id }: Member, stored: readonly string[]): boolean {
    if (id === this.#host.node.id) return true;
    return this.#answers.get(id) === "hides" || stored.includes(hexId(id));
  }

  /** Callers share a question that is under way. */
  #askOnce(member: Member): Promise<void> {
    const question =
      this.#questions.get(member.id) ??
      this.#fetchAnswer(member).then((answer) => {
        this.#questions.delete(member.id);
        this.#answers.set(member.id, answer);
      });
    this.#questions.set(member.id, question);
    return question;
  }

  async #fetchAnswer(member: Member): Promise<Answer> {
    const { askPeer, options } = this.#host;
    const answer = await capabilitiesOf(member, askPeer, requestTimeoutMs(options) / 2);
    if (answer === undefined) return "none";
    return answer["v2"] === v2Capability.v2 ? "hides" : "shows";
  }
}

export function gateRefusal(answers: readonly (readonly [MemberId, Answer])[]): V2Error {
  const reasons = answers.map(([id, answer]) => {
    const reason = answer === "shows" ? "runs Quoin 0.1 or etcd" : "does not answer";
    return `member ${hexId(id)} ${reason}`;
  });
  const rule = "v2 writes are refused until every member hides v2's keys from v3 clients";
  return v2Error("Internal", `${rule}: ${reasons.join(", ")}`);
}

function storedIds(rows: Pick<Rows, "get">): string[] {
  const value = rows.get(membersKey);
  return value === undefined ? [] : toLatin1(value).split(",");
}
