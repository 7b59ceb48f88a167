/**
 * Names the schedule of a command that has neither `--lineage` nor `--schedule`.
 *
 * Retention deletes only backups of its own schedule, so such a command needs one too.
 *
 * Terms: src/backup/graph/DESIGN.md#terms
 */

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

/** The archiver gets a schedule of its own, so that the retention rules of `save` do not delete its bases. */
export function defaultSchedule(
  command: "save" | "archive",
  namespace: string,
  lineage: string,
): string {
  const name = lineage.toLowerCase().replace(/[^a-z0-9.]/g, "-");
  if (command === "archive") return `${namespace}/archive-${name}`;
  // A lineage that Quoin did not generate was chosen by a user, who may also have a schedule of
  // that name. The prefix keeps the two schedules apart.
  const isGenerated = /^[\da-f]{12,16}(-[\da-f]{6})?(\.\d+)?$/.test(name);
  return `${namespace}/${isGenerated ? "" : "default-"}${name}`;
}
