/** `kubectl quoin version`: the versions of the plugin, the operator and the members. */
import { UsageError } from "../../cli/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { quoinVersion } from "../../lib/version.ts";
import { type Deployment, type EtcdCluster, resources } from "../../operator/types/index.ts";
import { readCluster, readOperators } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { type CommandContext, withTimeout } from "../context.ts";
import { jsonLine, table } from "./table.ts";

const deadlineMs = 5000;

/** A part that cannot be read is noted, and the others are still shown. */
export async function version(line: CommandLine, context: CommandContext): Promise<number> {
  if (line.cluster !== "" && line.flags["all-namespaces"]) {
    throw new UsageError("name a cluster or give --all-namespaces, not both");
  }
  const problems: string[] = [];
  const read = <T>(what: string, work: (signal: AbortSignal) => Promise<T[]>): Promise<T[]> =>
    withTimeout(deadlineMs, context, work).catch((error: unknown) => {
      problems.push(`cannot read ${what}: ${messageOf(error)}`);
      return [];
    });
  const [operators, members] = await Promise.all([
    read("the operator's version", (signal) => operatorVersions(context, signal)),
    read("the members' versions", (signal) => memberVersions(line, context, signal)),
  ]);
  if (line.flags.output === "json") {
    context.stdout(jsonLine({ plugin: quoinVersion, operators, members, problems }));
    return 0;
  }
  const rows = [
    ["plugin", "kubectl quoin", quoinVersion, undefined],
    ...operators.map((it) => ["operator", `${it.namespace}/${it.name}`, it.version, it.image]),
    ...members.map((it) => ["member", `${it.namespace}/${it.name}`, it.version, undefined]),
  ];
  context.stdout(table(["PART", "NAME", "VERSION", "IMAGE"], rows));
  for (const problem of problems) context.stderr(`kubectl quoin: ${problem}\n`);
  return 0;
}

interface PartVersion {
  readonly namespace: string | undefined;
  readonly name: string;
  readonly version: string | undefined;
  /** Of an operator. */
  readonly image?: string | undefined;
  /** Of a member. */
  readonly cluster?: string;
}

/** The label has the version of the chart or manifest. A user may have chosen another image. */
async function operatorVersions(
  context: CommandContext,
  signal: AbortSignal,
): Promise<PartVersion[]> {
  const all = await readOperators<Deployment>(resources.deployments, context, signal);
  if (all.length === 0) throw new Error("no Deployment of the operator was found");
  return all.map(({ metadata: { namespace, name, labels }, spec }) => ({
    namespace,
    name,
    version: labels?.["app.kubernetes.io/version"],
    image: spec?.template.spec?.containers.find((it) => it.name === "operator")?.image,
  }));
}

/** The versions that the members last reported to the operator. */
async function memberVersions(
  { cluster, flags }: CommandLine,
  context: CommandContext,
  signal: AbortSignal,
): Promise<PartVersion[]> {
  const namespace = flags["all-namespaces"] ? undefined : context.namespace;
  const clusters =
    cluster === ""
      ? (await context.api.list<EtcdCluster>(resources.etcdClusters, { namespace, signal })).items
      : [await readCluster(cluster, context, signal)];
  return clusters.flatMap(({ metadata, status }) =>
    (status?.members ?? []).map((member) => ({
      namespace: metadata.namespace,
      cluster: metadata.name,
      name: member.name,
      version: member.version,
    })),
  );
}
