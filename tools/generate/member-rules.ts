// The chart's alerts of members, as a rule file for a Prometheus without Kubernetes.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { root } from "./read-crds.ts";

const source = "charts/quoin/alerts/member.yaml";

interface Rule {
  readonly annotations: Readonly<Record<"summary" | "description" | "runbook", string>>;
}

/** Leaves out what the texts say about Kubernetes. */
function withoutKubernetes({ annotations, ...rule }: Rule): object {
  const { summary, description, runbook } = annotations;
  const sentences = description.split(/(?<=\.) /).filter((it) => !it.includes("kubectl"));
  return {
    ...rule,
    annotations: {
      summary: summary.replace("EtcdCluster", "Cluster"),
      description: sentences.join(" "),
      runbook_url: `docs/runbooks/${runbook}`,
    },
  };
}

export function memberRules(): string {
  const ofChart: { rules: Rule[] }[] = parse(readFileSync(join(root, source), "utf8"));
  const groups = ofChart.map((group) => ({ ...group, rules: group.rules.map(withoutKubernetes) }));
  const head = `# Generated from ${source} by \`npm run generate\`. See docs/systemd.md#monitor.\n`;
  return head + stringify({ groups }, { lineWidth: 0 });
}
