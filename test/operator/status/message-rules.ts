/**
 * The rules for messages (src/operator/cluster/plan/DESIGN.md#messages). Every story and every
 * model checks them in each reconcile.
 */
import assert from "node:assert/strict";
import type { Plan } from "../../../src/operator/cluster/plan/index.ts";
import {
  type EtcdCluster,
  firstLine,
  type Message,
  type Remedy,
  remedyText,
  render,
} from "../../../src/operator/types/index.ts";

/** The test reads the rendered text, as a user does. */
const namesLoss = (text: string): boolean => /\(this loses |accept the loss of /.test(text);
const summaryLengthMax = 200;
const verbs =
  "add|apply|check|choose|correct|create|delete|find|fix|give|let|look|make|move|name|put|raise|remove|replace|restore|run|set|shorten|upgrade|use|wake";
/** An order at the start of the line or of a clause. "create Pod" is Kubernetes' own text. */
const order = new RegExp(`(^|[:;] )(${verbs}) (?!Pod )`);
const deletesData =
  /(?<!not )delete (its |the |this )?(pvc|volume|cluster|EtcdCluster|successor|Secret|user)\b(?!'s)/;
/** An indented line continues its choice. */
const choicesOf = (message: string): string[] => message.match(/^- .*(\n {2}.*)*/gm) ?? [];

/** The first rule that the message breaks. */
export function brokenRule(message: string): string | undefined {
  const summary = firstLine(message);
  if (message.includes("[object Object]")) return "a message was not rendered";
  if (/\. [A-Z]/.test(summary)) return "the first line has several sentences";
  if (summary.length > summaryLengthMax) return "the first line is too long";
  if (order.test(summary) || /(?<!the last )kubectl /.test(summary))
    return "the first line gives advice";
  const choices = choicesOf(message);
  const rest = choices.reduce((text, choice) => text.replace(choice, ""), message);
  if (choices.length > 0 && !message.endsWith(choices.join("\n"))) return "a fact follows a choice";
  if (choices.some((it) => deletesData.test(it) && !namesLoss(it) && !it.includes("loses no ")))
    return "a choice deletes data and does not say what is lost";
  if (new Set(choices).size < choices.length) return "a choice is offered twice";
  if (namesLoss(rest)) return "a step that loses data is outside a choice";
  if (
    choices
      .flatMap((it) => it.split("\n"))
      .some((it) => it.split(/this loses |accept the loss of /).length > 2)
  )
    return "two steps that lose data share a line";
  const firstLoss = choices.findIndex(namesLoss);
  if (firstLoss >= 0 && !choices.slice(firstLoss).every(namesLoss))
    return "a choice that loses nothing follows one that loses data";
  return undefined;
}

/** A pair can only remove the fields of the single steps, and no other cluster has spec.pair. */
function applies(remedy: Remedy, { spec }: EtcdCluster): boolean {
  if (remedy.kind !== "Edit") return true;
  const foreign = spec.pair ? /^spec\.(handover|bootstrap)\b/ : /^spec\.pair\b/;
  const isAllowed = (value: unknown): boolean => spec.pair !== undefined && value === null;
  return Object.entries(remedy.set).every(([path, it]) => !foreign.test(path) || isAllowed(it));
}

export function checkMessage({
  reason,
  message = "",
}: {
  reason?: string;
  message?: Message;
}): void {
  const broken = brokenRule(render(message));
  if (broken !== undefined) assert.fail(`${reason}: ${broken}:\n${render(message)}`);
}

export function checkMessages(cluster: EtcdCluster, { remedies = [] }: Plan): void {
  const { problems = [], conditions = [] } = cluster.status ?? {};
  conditions.filter(({ type }) => type === "StorageReady").forEach(checkMessage);
  for (const { reason, message } of problems) {
    checkMessage({ reason, message });
    // NoProgress quotes what the operator waits for, which may be another problem's summary. In the
    // models, that of PodRefused is only Kubernetes' refusal, which other problems may quote too.
    const embedded = problems.find(
      (it) =>
        ![reason, "PodRefused"].includes(it.reason) &&
        reason !== "NoProgress" &&
        message.includes(firstLine(it.message)),
    );
    if (embedded !== undefined) assert.fail(`${reason} embeds ${embedded.reason}:\n${message}`);
  }
  if (remedies.length === 0) return;
  const choices = [...problems, ...conditions].flatMap(({ message }) => choicesOf(message));
  for (const remedy of remedies) {
    const text = remedyText(remedy);
    assert.ok(applies(remedy, cluster), `this does not apply to the cluster: ${text}`);
    assert.ok(
      choices.some((it) => it.includes(text)),
      `no choice says: ${text}`,
    );
  }
}
