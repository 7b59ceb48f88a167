/** Names the schedule of a command that has neither `--lineage` nor `--schedule`. */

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
