// Asks Go, the release before src/trust and today's Quoin about one case, and applies the rules.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../../../src/lib/caught.ts";
import { type Case, nameOf } from "./cases.ts";
import { differences } from "./differences.ts";
import { intermediateRevoked } from "./odd-names.ts";
import type { Program } from "./programs.ts";
import { memberVerifiesClient, type Question, questions } from "./questions.ts";
import { type Ends, type Oddity, Setup } from "./setup.ts";

interface Asked {
  readonly drawn: Case;
  readonly question: Question;
  readonly ends: Ends;
}

type Verdict = { readonly outcome: string } | { readonly fault: string };

/**
 * What a file with several CAs is also tried as. etcd gives up on a file with one certificate that it cannot parse,
 * and the release on one with a damaged block. Each uses the rest of the file where the other gives up.
 */
const otherCaFiles = [[0], [-1], [0, 0]].map(
  (indexes): Oddity => ({
    name: `the CAs ${indexes}`,
    aspect: "chain",
    apply: (setup) => Object.assign(setup, { trusted: indexes.map((n) => setup.trusted.at(n)) }),
  }),
);

interface Programs {
  readonly go: Program;
  readonly release: Program;
  readonly quoin: Program;
}

export class Judge {
  /** How often each outcome came, such as "accepted, as by Go". */
  readonly counts = new Map<string, number>();
  readonly #programs: Programs;
  readonly #folder: string;

  constructor(programs: Programs, folder: string) {
    this.#programs = programs;
    this.#folder = folder;
  }

  /** One line for each question whose answers break a rule. */
  async faultsOf(drawn: Case): Promise<string[]> {
    const ends = this.#write(drawn, "case");
    const faults: string[] = [];
    for (const question of questions) {
      const refusal = await this.#ask("quoin", question, ends);
      const asked = { drawn, question, ends };
      const verdict = await (refusal === undefined
        ? this.#judgeAcceptance(asked)
        : this.#judgeRefusal(asked, refusal));
      if ("fault" in verdict) faults.push(`${nameOf(drawn)}: ${question.name}: ${verdict.fault}`);
      else this.counts.set(verdict.outcome, (this.counts.get(verdict.outcome) ?? 0) + 1);
    }
    return faults;
  }

  async #judgeAcceptance({ drawn, question, ends }: Asked): Promise<Verdict> {
    if (question === memberVerifiesClient && drawn.some(({ locksOut }) => locksOut)) {
      return { fault: "accepted, against the revocation file" };
    }
    const go = await this.#ask("go", question, ends);
    if (go === undefined) return { outcome: "accepted, as by Go" };
    const release = await this.#ask("release", question, ends);
    if (release === undefined) return { outcome: "accepted, as by the release alone" };
    if (await this.#acceptEachAspect(drawn, question)) {
      return { outcome: "accepted, as each aspect is by one of the two" };
    }
    return { fault: `accepted, although Go says "${go}" and the release "${release}"` };
  }

  async #judgeRefusal({ drawn, question, ends }: Asked, refusal: string): Promise<Verdict> {
    const isAcceptedByGo = (await this.#ask("go", question, ends)) === undefined;
    // The release misses some revoked certificates.
    if (!isAcceptedByGo && /revoked|revocation list/.test(refusal)) {
      const isDue = drawn.some((oddity) => oddity.locksOut || oddity === intermediateRevoked);
      if (isDue) return { outcome: "refused for its revocation, as by Go" };
    }
    const mayCrash = drawn.some(({ crashesRelease }) => crashesRelease);
    if (!mayCrash && (await this.#ask("release", question, ends)) === undefined) {
      return { fault: `refused, although the release accepts it: ${refusal}` };
    }
    if (!isAcceptedByGo) return { outcome: "refused, as by both" };
    const difference = drawn
      .flatMap((oddity) => (oddity.difference ? [differences[oddity.difference]] : []))
      .find(({ reason }) => reason.test(refusal));
    if (difference !== undefined) return { outcome: `refused unlike Go: ${difference.row}` };
    return { fault: `refused, although Go accepts it: ${refusal}` };
  }

  /**
   * Quoin takes what Go or the release takes, aspect by aspect. For example, only Go accepts a host
   * with a final dot, and only the release a CA file in UTF-16. Both refuse the two together.
   */
  async #acceptEachAspect(drawn: Case, question: Question): Promise<boolean> {
    const others = new Setup(drawn).trusted.length > 1 ? otherCaFiles : [];
    for (const [aspect, part] of Map.groupBy(drawn, (oddity) => oddity.aspect)) {
      const variants = [part, ...others.map((other) => [...part, other])];
      if (await this.#acceptOne(variants, question)) continue;
      const asMember = aspect.endsWith("file") ? question.asMember : undefined;
      if (asMember === undefined || !(await this.#acceptOne(variants, asMember))) return false;
    }
    return true;
  }

  async #acceptOne(cases: readonly Case[], question: Question): Promise<boolean> {
    for (const drawn of cases) {
      const ends = this.#write(drawn, "aspect");
      if ((await this.#ask("go", question, ends)) === undefined) return true;
      if ((await this.#ask("release", question, ends)) === undefined) return true;
    }
    return false;
  }

  #write(drawn: Case, subfolder: string): Ends {
    const folder = join(this.#folder, subfolder);
    mkdirSync(folder, { recursive: true });
    return new Setup(drawn).write(folder);
  }

  /** The reason for a refusal. Undefined if a byte came back. */
  async #ask(name: keyof Programs, question: Question, ends: Ends): Promise<string | undefined> {
    const { go } = this.#programs;
    const { server, serving, dial } = question.handshake(this.#programs[name], go, ends);
    const socket = join(this.#folder, server === go ? "go.socket" : "quoin.socket");
    try {
      await using listener = await server.listen(socket, serving);
      return await dial(socket).then(
        () => undefined,
        (error) => listener.refusal() ?? messageOf(error),
      );
    } catch (error) {
      return messageOf(error);
    }
  }
}
