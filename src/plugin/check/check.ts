/** `kubectl quoin check`: says whether clusters are fit for production. */
import { UsageError } from "../../cli/index.ts";
import { printable } from "../../lib/text/printable.ts";
import { type EtcdCluster, render, resources, sideOf } from "../../operator/types/index.ts";
import { readCluster } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { flagReminder } from "../commands/printed.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { hanging, jsonLine } from "../status/table.ts";
import type { CheckAnswer, CheckFacts } from "./facts.ts";
import { readFacts } from "./read.ts";
import { answer, rules } from "./rules.ts";
import { keptSecrets } from "./secrets.ts";

interface Check {
  readonly name: string;
  readonly result: CheckAnswer["result"];
  readonly message: string;
}

const names = rules.map(([name]) => name);

/** Resolves to the exit code: 1 if a check fails. */
export async function check(line: CommandLine, context: CommandContext): Promise<number> {
  const skipped = (line.flags.skip ?? []).flatMap((it) => it.split(","));
  const wrong = skipped.find((it) => !names.includes(it));
  if (wrong !== undefined)
    throw new UsageError(`set --skip to one of ${names.join(", ")}; it is "${wrong}"`);
  const reports = (await readFacts(await readClusters(line, context), context)).map((facts) => ({
    facts,
    checks: judge(facts, skipped),
  }));
  const fails = reports.some(({ checks }) => checks.some((it) => it.result === "failed"));
  if (line.flags.output === "json") {
    context.stdout(jsonLine({ clusters: reports.map((it) => documentOf(it.facts, it.checks)) }));
  } else {
    const reminder = fails ? flagReminder(context) : [];
    context.stdout(
      printable(reports.map((it) => describe(it.facts, it.checks, reminder)).join("\n")),
    );
  }
  return fails ? 1 : 0;
}

/** Refuses if there is none, so that a script with a wrong namespace does not pass. */
async function readClusters(
  { cluster, flags }: CommandLine,
  context: CommandContext,
): Promise<readonly EtcdCluster[]> {
  const isAll = flags["all-namespaces"];
  if (cluster !== "" && isAll)
    throw new UsageError("name a cluster or give --all-namespaces, not both");
  if (cluster !== "") return [await readCluster(cluster, context)];
  const namespace = isAll ? undefined : context.namespace;
  const { items } = await context.api.list<EtcdCluster>(resources.etcdClusters, { namespace });
  if (items.length > 0) return items;
  throw new Refusal(
    `there is no EtcdCluster in ${isAll ? "any namespace" : `namespace ${namespace}`}`,
  );
}

const judge = (facts: CheckFacts, skipped: readonly string[]): Check[] =>
  rules
    .filter(([name]) => !skipped.includes(name))
    .map((rule) => {
      const { result, message } = answer(rule, facts);
      return { name: rule[0], result, message: render(message) };
    });

const secretsGap = ({ gaps }: CheckFacts): string | undefined => gaps.schedules ?? gaps.users;

/** docs/plugin.md promises these fields. */
function documentOf(facts: CheckFacts, checks: readonly Check[]): object {
  const { namespace, name } = facts.cluster.metadata;
  return {
    namespace,
    name,
    checks,
    secrets: keptSecrets(facts),
    secretsProblem: secretsGap(facts),
  };
}

/** A patch alone is undone by the next apply, and is lost with the namespace. */
function whereToEdit({ metadata, spec }: EtcdCluster): string {
  const release = metadata.annotations?.["meta.helm.sh/release-name"];
  const files = release ? `the values of Helm release ${release}` : "your manifests";
  return `Make each edit in ${files} too${spec.pair ? ", for both sides of the pair" : ""}, and check again.`;
}

function describe(
  facts: CheckFacts,
  checks: readonly Check[],
  reminder: readonly string[],
): string {
  const width = Math.max(...names.map((it) => it.length));
  const count = (result: Check["result"]): number =>
    checks.filter((it) => it.result === result).length;
  const secrets = keptSecrets(facts).map(({ name, reason }) => `  ${name}: ${reason}`);
  const gap = secretsGap(facts);
  return [
    `EtcdCluster ${sideOf(facts.cluster)}`,
    ...checks.map(
      ({ name, result, message }) =>
        `${(result === "failed" ? "FAILED" : result).padEnd(8)} ${name.padEnd(width)}  ${hanging(message, 11)}`,
    ),
    "",
    `${count("passed")} passed, ${count("failed")} failed, ${count("unknown")} unknown, ${names.length - checks.length} skipped. docs/production.md lists what only you can check.`,
    ...(count("failed") > 0 ? [whereToEdit(facts.cluster), ...reminder] : []),
    "",
    `Keep the manifests${secrets.length > 0 ? " and these Secrets" : ""} outside Kubernetes${secrets.length > 0 ? ":" : "."}`,
    ...secrets,
    ...(gap === undefined ? [] : [`Secrets may be missing here, because ${gap}.`]),
    "",
  ].join("\n");
}
