/**
 * What a command says, as data. The command line shows an option as a flag, and the operator shows
 * it as a field of a resource. See src/backup/DESIGN.md#messages.
 */

/** An option of the command, by the name of its flag. */
interface NamedOption {
  readonly option: string;
  readonly value?: string;
}

/** Words that differ for the user of a resource. */
interface Variant {
  readonly cli: string;
  readonly resource: string;
}

/** A string is always text, whatever it contains. */
export type Span = string | NamedOption | Variant;

/** One way to go on. `text` has no full stop. With `set`, it says what the setting is for. */
export type Choice = { readonly text: readonly Span[] } & (
  | { readonly set?: never; readonly loses?: never }
  | { readonly set: Required<NamedOption>; readonly loses?: string }
);

export class Wording {
  readonly facts: readonly Span[];
  /** Those that lose nothing come first. So a list or a text that is cut keeps those. */
  readonly choices: readonly Choice[];

  constructor(facts: readonly Span[], choices: readonly Choice[] = []) {
    this.facts = facts;
    this.choices = choices.toSorted((a, b) => Number("loses" in a) - Number("loses" in b));
  }

  /** For the command line. */
  toString(): string {
    return spansOf(this).map(asFlag).join("");
  }
}

/** A string is a text without options and choices. */
export type JobText = string | Wording;

function asFlag(span: Span): string {
  if (typeof span === "string") return span;
  if ("cli" in span) return span.cli;
  return `--${span.option}${span.value === undefined ? "" : `=${span.value}`}`;
}

export const wordingOf = (text: JobText): Wording =>
  typeof text === "string" ? new Wording([text]) : text;

/** The facts, and then a sentence for each choice. A loss comes before its option, so no cut parts them. */
export function spansOf(text: JobText): Span[] {
  const { facts, choices } = wordingOf(text);
  const sentences = choices.flatMap(({ text, set, loses }) => {
    const step = loses === undefined ? ", set " : `, accept the loss of ${loses}, and set `;
    return [" ", ...text, ...(set ? [step, set] : []), "."];
  });
  return [...facts, ...sentences];
}

export const option = (name: string, value?: string): Wording =>
  new Wording([{ option: name, ...(value !== undefined && { value }) }]);

export const variant = (cli: string, resource = ""): Wording => new Wording([{ cli, resource }]);

export const listCommand = variant("`quoin backup list`", "kubectl quoin backup list");

/** Where the user of a resource names the Secret with the private keys. */
export const identityFields =
  "spec.encryption.identitySecretRef of the schedule or the EtcdRestore, or spec.bootstrap.restore.encryption.identitySecretRef of the EtcdCluster";

/** Leaves out the empty parts. The choices of all parts follow the last fact. */
export function joined(parts: readonly (JobText | undefined | false)[], separator = " "): JobText {
  const all = parts.flatMap((it) => (it ? wordingOf(it) : []));
  const facts: Span[] = [];
  for (const span of all.flatMap((it, at) => (at === 0 ? it.facts : [separator, ...it.facts]))) {
    const last = facts.at(-1);
    if (typeof span === "string" && typeof last === "string") facts[facts.length - 1] = last + span;
    else if (span !== "") facts.push(span);
  }
  const choices = all.flatMap((it) => it.choices);
  const isPlain = choices.length === 0 && facts.every((it) => typeof it === "string");
  return isPlain ? facts.join("") : new Wording(facts, choices);
}

/** A template tag for a text whose values may have options. */
export const say = (texts: TemplateStringsArray, ...values: (JobText | number)[]): JobText =>
  joined(
    texts.flatMap((text, at) => {
      const value = values[at];
      return [text, typeof value === "number" ? String(value) : value];
    }),
    "",
  );

/** Offers each candidate as a choice. */
export const withCandidates = (facts: JobText, candidates: readonly JobText[]): Wording =>
  new Wording(
    spansOf(facts),
    candidates.map((it) => ({ text: spansOf(it) })),
  );

export const spanLength = (span: Span): number =>
  Math.max(1, (typeof span === "string" ? span : JSON.stringify(span)).length);

/** The spans that fit into `lengthMax` characters. An option is never cut. */
export function cutSpans(spans: readonly Span[], lengthMax: number): Span[] {
  let room = lengthMax;
  for (const [at, span] of spans.entries()) {
    const length = spanLength(span);
    if (length > room) {
      const start = typeof span === "string" ? span.slice(0, Math.max(0, room - 3)) : "";
      return [...spans.slice(0, at), `${start.toWellFormed()}...`];
    }
    room -= length;
  }
  return [...spans];
}

const parsed = { factsLengthMax: 4000, choicesMax: 8, choiceLengthMax: 1000 };

const hasTexts = (value: unknown, ...names: string[]): boolean =>
  names.every((name) => typeof Object(value)[name] === "string");

const isSpan = (value: unknown): value is Span =>
  typeof value === "string" ||
  ("cli" in Object(value)
    ? hasTexts(value, "cli", "resource")
    : hasTexts(value, "option") && (!("value" in Object(value)) || hasTexts(value, "value")));

const areSpans = (value: unknown): value is Span[] => Array.isArray(value) && value.every(isSpan);

function isChoice(value: unknown): value is Choice {
  const { text, set, loses } = Object(value) as Record<string, unknown>;
  if (!areSpans(text) || JSON.stringify(value).length > parsed.choiceLengthMax) return false;
  if (set === undefined) return loses === undefined;
  return hasTexts(set, "option", "value") && (loses === undefined || typeof loses === "string");
}

/**
 * Reads what a pod has sent. Undefined unless all of it is well formed, because a choice that is
 * left out could be the safe one.
 */
export function parseWording(facts: unknown, choices: unknown = []): Wording | undefined {
  if (!areSpans(facts) || !Array.isArray(choices) || !choices.every(isChoice)) return undefined;
  const kept = new Wording(facts, choices).choices.slice(0, parsed.choicesMax);
  return new Wording(cutSpans(facts, parsed.factsLengthMax), kept);
}
