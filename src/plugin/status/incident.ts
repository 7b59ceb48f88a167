/** Formats the record of a lost quorum, for `kubectl quoin status -o wide` and `recover`. */
import type { EtcdCluster, Incident } from "../../operator/types/index.ts";
import { kubectlFor, type Reach } from "../commands/printed.ts";
import { age, hanging, indent, table } from "./table.ts";

export function describeOpenIncident(
  { metadata, spec, status }: EtcdCluster,
  nowMs: number,
  reach: Reach,
): string {
  const current = status?.incident;
  if (current === undefined) return "";
  // The message has the command that consents.
  if (status?.problems?.some((it) => it.message === current.message))
    return describeIncident({ ...current, message: "see above" }, nowMs);
  return (
    describeIncident(current, nowMs) + consentOf(reach, metadata.name, current, spec.quorumRecovery)
  );
}

export function describeIncident(current: Incident, nowMs: number): string {
  const rows = current.members.map((member) => [
    member.name,
    member.state,
    member.lastLogIndex === undefined
      ? undefined
      : `${member.lastLogTerm ?? "?"}/${member.lastLogIndex}`,
    member.revision,
    member.name === current.survivor ? "a recovery would keep this member" : member.message,
  ]);
  const head = `INCIDENT ${current.id}, for ${age(current.since, nowMs)}: ${hanging(current.message, 2)}\n`;
  const list = table(["MEMBER", "STATE", "LOG TERM/INDEX", "REVISION", ""], rows);
  return head + indent(list);
}

/** What stands above the command that consents to a recovery. */
export function recoveryPreface({ members }: Incident): string {
  const mayReturn = members.some(({ state }) => state === "Stopped" || state === "Unreachable");
  const subject = mayReturn
    ? "First try to bring back the Stopped and Unreachable members, which loses no data.\nIf you cannot, this command"
    : "This command";
  return `${subject} recovers from one disk. Writes that only the others held are lost for good:`;
}

/** Shows the command that lets the operator recover from the survivor alone. */
function consentOf(
  reach: Reach,
  name: string,
  current: Incident,
  given: EtcdCluster["spec"]["quorumRecovery"],
): string {
  if (given?.incident === current.id)
    return "  Consent to recover from this incident has been given.\n";
  if (current.survivor === undefined) return "";
  const patch = JSON.stringify({ spec: { quorumRecovery: { incident: current.id } } });
  return [
    `  ${hanging(recoveryPreface(current), 2)}`,
    "",
    `    ${kubectlFor(reach)} patch etcdcluster ${name} --type=merge -p '${patch}'`,
    "",
  ].join("\n");
}
