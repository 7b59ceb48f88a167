/** What a person can do about a problem, as a value. See src/operator/cluster/plan/DESIGN.md#remedies. */
import { shellWord } from "../../../lib/text/printable.ts";

/** A repair that the user makes outside Quoin's resources. */
export type RepairName =
  /** Let a pod be admitted, scheduled and started. */
  | "RunPod"
  /** Fix what a Job's error names, which is usually the storage. */
  | "FixJob"
  /** Correct the last change of the spec, or take it back. Only the user knows the earlier spec. */
  | "CorrectSpec"
  | "DeleteStatefulSet"
  /** Delete the seed's volume and its StatefulSet. */
  | "DeleteSeed"
  /** Find a backup of which no schedule knows. */
  | "FindBackup"
  /** Any other step. Only its text says what to do. */
  | "Manual";

type FieldValue = string | boolean | readonly string[];

type Step =
  /** By the path of the field in this EtcdCluster. null removes it. */
  | { readonly kind: "Edit"; readonly set: Readonly<Record<string, FieldValue | null>> }
  /** The arguments of `kubectl quoin`. */
  | { readonly kind: "Command"; readonly args: readonly string[] }
  | { readonly kind: "Repair"; readonly repair: RepairName; readonly text: string };

/** `loses` names the writes or backups that the step can lose. */
export type Remedy = Step & { readonly loses?: string | undefined };

/** A message, and the remedies that it names. */
export interface Advice {
  readonly message: string;
  readonly remedies?: readonly Remedy[];
}

export const editRemedy = (
  set: Extract<Step, { kind: "Edit" }>["set"],
  loses?: string,
): Remedy => ({ kind: "Edit", set, loses });

export const repairRemedy = (repair: RepairName, text: string, loses?: string): Remedy => ({
  kind: "Repair",
  repair,
  text,
  loses,
});

export const manualRemedy = (text: string, loses?: string): Remedy =>
  repairRemedy("Manual", text, loses);

/** `cluster` is `<namespace>/<name>`. */
export function commandRemedy(
  cluster: string,
  [command = "", ...flags]: readonly string[],
  loses?: string,
): Remedy {
  const [namespace = "", name = ""] = cluster.split("/");
  return { kind: "Command", args: ["-n", namespace, command, name, ...flags], loses };
}

function stepText(step: Step): string {
  if (step.kind === "Repair") return step.text;
  if (step.kind === "Command") return `run kubectl quoin ${step.args.map(shellWord).join(" ")}`;
  const fields = Object.entries(step.set);
  // YAML would read some IDs as numbers.
  const shown = (value: FieldValue): string => {
    if (typeof value === "object") return `[${value.map(shown).join(", ")}]`;
    return /^[0-9a-f]+$/.test(`${value}`) ? `"${value}"` : `${value}`;
  };
  const set = fields.flatMap(([path, value]) =>
    value === null ? [] : `${path} to ${shown(value)}`,
  );
  const removed = fields.flatMap(([path, value]) => (value === null ? `remove ${path}` : []));
  return [...(set.length > 0 ? [`set ${set.join(" and ")}`] : []), ...removed].join(" and ");
}

/** A command comes last, so that it can be copied. */
export function remedyText(remedy: Remedy): string {
  const text = stepText(remedy);
  if (remedy.loses === undefined) return text;
  return remedy.kind === "Edit"
    ? `${text} (this loses ${remedy.loses})`
    : `accept the loss of ${remedy.loses}, and ${text}`;
}

type Part = string | number | undefined | Remedy | Advice;

function adviceOf(part: Part): Advice {
  if (typeof part !== "object") return { message: String(part ?? "") };
  return "message" in part ? part : { message: remedyText(part), remedies: [part] };
}

function joinAdvice(parts: readonly Part[], separator = ""): Required<Advice> {
  const all = parts.map(adviceOf);
  return {
    message: all.map(({ message }) => message).join(separator),
    remedies: all.flatMap(({ remedies = [] }) => remedies),
  };
}

/**
 * A template tag for one choice, or a part of one. Its values may be remedies. Each is written into
 * the text and added to `remedies`, so that the two cannot disagree.
 */
export const advise = (texts: TemplateStringsArray, ...parts: Part[]): Required<Advice> =>
  joinAdvice(texts.flatMap((text, at) => [text, parts[at]]));

/** A string is a fact, and an `Advice` is a choice. The other values are left out. */
export type MessageLine = string | Advice | undefined | false;

/** What is wrong. A table shows no more of a message. */
export const firstLine = (message: string): string => message.split("\n", 1)[0] ?? "";

const oneLine = (text: string): string => text.trim().replace(/\s*\n\s*/g, " ");

const factLine = (fact: string): string => oneLine(fact).replace(/(?<![.!?])$/, ".");

/** Reads the words of `remedyText`, because a stored message has no remedies. */
export const namesLoss = (choice: string): boolean =>
  /\(this loses |accept the loss of /.test(choice);

/** The lines of a finished message, as `explain` takes them. */
export const linesOf = (message: string): (string | Advice)[] =>
  message
    .trim()
    .split(/\n(?!\s)/)
    .map((it) => (it.startsWith("- ") ? { message: it.slice(2).replaceAll("\n  ", "\n") } : it));

/** Another resource's message as one fact. Its choices are left out, because they are not this one's. */
export const factsOf = (message: string): string =>
  linesOf(message)
    .flatMap((it) => (typeof it === "string" && it !== "" ? factLine(it) : []))
    .join(" ");

/**
 * Lays out a message: what is wrong, then the facts, then the choices. Those that lose nothing come
 * first, and the others keep their order. A choice has no full stop, because it may end with a
 * command to copy.
 *
 * `summary` may quote a Job or Kubernetes, so all after its first sentence becomes a fact. It may
 * also be a finished message, to which the lines are then added.
 */
export function explain(summary: string, ...added: readonly MessageLine[]): Required<Advice> {
  const [head = "", ...own] = linesOf(summary);
  const [first = "", ...more] = oneLine(adviceOf(head).message).split(/\. (?=[A-Z])/);
  const lines = [more.join(". "), ...own, ...added];
  const facts = lines.flatMap((it) => (typeof it === "string" && it !== "" ? factLine(it) : []));
  const choices = lines
    .filter((it) => typeof it === "object")
    .sort((a, b) => Number(namesLoss(a.message)) - Number(namesLoss(b.message)))
    .map((it) => ({ ...it, message: `- ${it.message.replaceAll("\n", "\n  ")}` }));
  return joinAdvice([first.replace(/\.$/, ""), ...facts, ...choices], "\n");
}

/** `cause` quotes Kubernetes or a Job, and may be long. So it stays out of the first line. */
export const withCause = (summary: string, cause: string | undefined): string =>
  explain(summary, cause && `Cause: ${cause}`).message;

/** The message for work that waits until the user takes one of these steps. None loses anything. */
export const explainStop = (summary: string, ...steps: readonly string[]): string =>
  explain(summary, ...steps.map((step, at) => advise`${at === 0 ? "To go on," : "Or"} ${step}`))
    .message;
