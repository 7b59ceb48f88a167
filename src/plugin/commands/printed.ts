/**
 * Begins the commands that the plugin prints for the user to paste. Each repeats flags such as
 * --context, because it would otherwise go to the current context, which may be another Kubernetes.
 */
import { shellWord } from "../../lib/text/printable.ts";
import type { CommandContext } from "../context.ts";
import { repeatedFlagNames } from "./flags.ts";
import { flagArguments } from "./line.ts";

/** Where a printed command must go. */
export type Reach = Pick<CommandContext, "namespace" | "flags">;

export const connectionArguments = ({ flags = {} }: Pick<Reach, "flags">): string[] =>
  flagArguments(flags, repeatedFlagNames);

const commandStart = (program: string, reach: Reach): string =>
  [program, ...connectionArguments(reach).map(shellWord), "-n", reach.namespace].join(" ");

export const kubectlFor = (reach: Reach): string => commandStart("kubectl", reach);

export const pluginFor = (reach: Reach): string => commandStart("kubectl quoin", reach);

/**
 * The line that follows text from a status. The operator does not know the user's flags, so its
 * commands have none. Empty if the user gave none.
 */
export function flagReminder(reach: Pick<Reach, "flags">): string[] {
  const flags = connectionArguments(reach).map(shellWord).join(" ");
  return flags === "" ? [] : [`If the operator suggests a kubectl command, add ${flags}`];
}

/** For a text that quotes a status. It keeps its last line break, or the lack of one. */
export function withReminder(text: string, reach: Pick<Reach, "flags">): string {
  const [reminder] = flagReminder(reach);
  if (reminder === undefined) return text;
  return text.endsWith("\n") ? `${text}${reminder}\n` : `${text}\n${reminder}`;
}
