/** Names the schedule of a command that has neither `--lineage` nor `--schedule`. */

import type { Manifest } from "../types.ts";

const commands = ["save", "archive"] as const;

/** The command whose default schedule for this lineage has that name, if any. */
export function defaultCommandOf({
  lineage,
  schedule = "",
}: Pick<Manifest, "lineage" | "schedule">): (typeof commands)[number] | undefined {
  const [namespace = ""] = schedule.split("/");
  return commands.find((command) => schedule === defaultSchedule(command, namespace, lineage));
}

/** An archiver has its own, so that a save's rules spare its bases. */
export function defaultSchedule(
  command: "save" | "archive",
  namespace: string,
  lineage: string,
): string {
  const name = lineage.toLowerCase().replace(/[^a-z0-9.]/g, "-");
  if (command === "archive") return `${namespace}/archive-${name}`;
  // The line may have its lineage from a user, who may have a schedule of that name.
  const isMade = /^[\da-f]{12,16}(-[\da-f]{6})?(\.\d+)?$/.test(name);
  return `${namespace}/${isMade ? "" : "default-"}${name}`;
}
