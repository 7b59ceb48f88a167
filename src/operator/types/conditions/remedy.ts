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
  /** Name a supported release in the spec. Only the user knows where its image is. */
  | "UpgradeImage"
  | "DeleteStatefulSet"
  /** Delete the seed's volume and its StatefulSet. */
  | "DeleteSeed"
  /** Let a node's kubelet reach the API server again. */
  | "RestoreNode"
  /** Switch a node off, and tell Kubernetes so. */
  | "FenceNode"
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

/** One choice of a message, or a part of one, and the remedies that its text names. */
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
  // biome-ignore lint/nursery/noBaseToString: the rule does not follow `typeof`.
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
