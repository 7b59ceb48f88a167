/**
 * A message is a value until `render` lays it out for a status, an Event or a log line. See
 * src/operator/cluster/plan/DESIGN.md#messages.
 */
import { type Advice, advise, type Remedy } from "./remedy.ts";

export interface Explanation {
  /** What is wrong, in one sentence. */
  readonly summary: string;
  readonly facts: readonly string[];
  /** The choices of a text that was laid out earlier, as in a stored status. They keep their order. */
  readonly storedChoices: readonly string[];
  readonly choices: readonly Advice[];
}

/** A string is shown as it is. It is a summary alone, or it comes from a stored status. */
export type Message = string | Explanation;

/** A message, and the remedies that its choices name. */
export interface Explained {
  readonly message: Message;
  readonly remedies?: readonly Remedy[];
}

/**
 * A string is a fact, and an `Advice` is a choice. An `Explanation` brings its choices along, and
 * its summary becomes a fact. The other values are left out.
 */
export type MessageLine = Message | Advice | undefined | false;

/** Takes a stored text apart by the layout that `render` gave it. No word is read. */
function explanationOf(message: Message): Explanation {
  if (typeof message !== "string") return message;
  const [summary = "", ...lines] = message.trim().split("\n");
  // An indented line continues the one before it.
  const entries = lines.join("\n").split(/\n(?! )/);
  const isChoice = (entry: string): boolean => entry.startsWith("- ");
  const facts = entries.filter((it) => it !== "" && !isChoice(it));
  return {
    summary,
    facts: facts.map((it) => it.replaceAll("\n  ", "\n")),
    storedChoices: entries.filter(isChoice),
    choices: [],
  };
}

/** For quoting another resource's message. Its choices name that resource's fields. */
export const withoutChoices = (message: Message): Explanation => ({
  ...explanationOf(message),
  storedChoices: [],
  choices: [],
});

/** What is wrong. A table shows no more of a message. */
export const firstLine = (message: Message): string => explanationOf(message).summary;

/** Puts words before the summary. */
export function prefixed(prefix: string, message: Message): Explanation {
  const whole = explanationOf(message);
  return { ...whole, summary: prefix + whole.summary };
}

function addLine(to: Explanation, line: MessageLine): Explanation {
  if (!line) return to;
  if (typeof line === "string") return { ...to, facts: [...to.facts, line] };
  if ("message" in line) return { ...to, choices: [...to.choices, line] };
  return {
    summary: to.summary,
    facts: [...to.facts, line.summary, ...line.facts],
    storedChoices: [...to.storedChoices, ...line.storedChoices],
    choices: [...to.choices, ...line.choices],
  };
}

export const withLines = (message: Message, ...lines: readonly MessageLine[]): Explanation =>
  lines.reduce(addLine, explanationOf(message));

const losesData = ({ remedies = [] }: Advice): boolean =>
  remedies.some((it) => it.loses !== undefined);

/** The choices that lose nothing come first, and the others keep their order. */
const orderedChoices = ({ choices }: Explanation): Advice[] =>
  choices.toSorted((a, b) => Number(losesData(a)) - Number(losesData(b)));

/** As `withLines`, for a problem or a plan, which also carry the remedies. */
export function explain(summary: Message, ...lines: readonly MessageLine[]): Required<Explained> {
  const message = withLines(summary, ...lines);
  return { message, remedies: orderedChoices(message).flatMap((it) => it.remedies ?? []) };
}

/** `cause` quotes Kubernetes or a Job, and may be long. So it stays out of the first line. */
export const withCause = (summary: Message, cause: Message | undefined): Explanation =>
  withLines(
    summary,
    // biome-ignore lint/nursery/noBaseToString: the rule does not follow `typeof`.
    cause && (typeof cause === "string" ? `Cause: ${cause}` : prefixed("Cause: ", cause)),
  );

/** The message for work that waits until the user takes one of these steps. None loses anything. */
export const explainStop = (summary: Message, ...steps: readonly string[]): Explanation =>
  withLines(summary, ...steps.map((step, at) => advise`${at === 0 ? "To go on," : "Or"} ${step}`));

const indented = (text: string): string => text.trim().replaceAll("\n", "\n  ");

/** A fact of several lines is a quotation, and may end with a command to copy. */
const factLine = (fact: string): string =>
  fact.trim().includes("\n") ? indented(fact) : fact.trim().replace(/(?<![.!?])$/, ".");

/**
 * Lays out a message: what is wrong, then the facts, then the choices. A choice has no full stop,
 * because it may end with a command to copy.
 */
export function render(message: Message): string {
  if (typeof message === "string") return message;
  return [
    message.summary.replace(/\.$/, ""),
    ...message.facts.map(factLine),
    ...message.storedChoices,
    ...orderedChoices(message).map((it) => `- ${indented(it.message)}`),
  ].join("\n");
}
