/** `kubectl quoin import`: prints, begins, continues or aborts the move from a running etcd. */

import { stringify } from "yaml";
import { UsageError } from "../../cli/index.ts";
import { isConflict, orUndefined } from "../../operator/runtime/index.ts";
import { type EtcdCluster, isImporting, lifeOf, resources } from "../../operator/types/index.ts";
import { checkExists, checkStorage, destinationOf } from "../backups/storage.ts";
import { readCluster } from "../cluster-objects.ts";
import type { Flags } from "../commands/flags.ts";
import type { CommandLine } from "../commands/line.ts";
import { withReminder } from "../commands/printed.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { checkRights } from "./actions.ts";
import { adviceBefore, describeImport, importCommand } from "./advice.ts";
import { createAll } from "./create.ts";
import { beginDraft, type ImportDraft } from "./draft.ts";
import { followMove } from "./move.ts";
import { translate } from "./translate.ts";

/** Resolves to the exit code. Throws Refusal, UsageError or KubeError. */
export async function importCluster(line: CommandLine, context: CommandContext): Promise<number> {
  const { api, namespace } = context;
  const { flags } = line;
  const from = flags["from-statefulset"];
  refuseConflicts(flags);
  // A cluster's name has at most 40 characters.
  const name = line.cluster || (from && `${from.slice(0, 34).replace(/-+$/, "")}-quoin`);
  if (!name)
    throw new UsageError("add --from-statefulset=NAME, or name a cluster whose import has begun");
  if (!/^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$/.test(name)) {
    throw new UsageError(
      `name the cluster with at most 40 of a-z, 0-9 and '-', beginning with a letter: "${name}" is no such name`,
    );
  }
  if (flags.abort) return abort(name, line, context);
  if (from === undefined) return resume(await readImporting(name, flags, context), line, context);
  const { items = [] } =
    (await orUndefined(api.list<EtcdCluster>(resources.etcdClusters, { namespace }))) ?? {};
  if (!flags["secrets-only"] && items.some(({ metadata }) => metadata.name === name)) {
    return resume(await readImporting(name, flags, context), line, context);
  }
  const importsSameSet = (cluster: EtcdCluster): boolean =>
    isImporting(cluster) && cluster.spec.bootstrap?.import?.statefulSet === from;
  const otherImport = items.find((it) => it.metadata.name !== name && importsSameSet(it));
  if (otherImport)
    throw new Refusal(
      `${from} is being imported already: ${importCommand(otherImport, "--apply", context)}`,
    );
  return begin(await beginDraft(name, from, flags, context), line);
}

function refuseConflicts(flags: Flags): void {
  const pairs = [
    ["abort", "apply"],
    ["secrets-only", "apply"],
    ["secrets-only", "abort"],
    ["skip-backup", "storage"],
  ] as const;
  for (const [a, b] of pairs) {
    if (flags[a] && flags[b]) throw new UsageError(`give either --${a} or --${b}`);
  }
  if (flags["secrets-only"] && !flags["from-statefulset"])
    throw new UsageError("add --from-statefulset=NAME: the Secrets come from it");
}

async function begin(draft: ImportDraft, line: CommandLine): Promise<number> {
  const { flags, context } = draft;
  const cluster = await translate(draft);
  // The cluster comes last, so that a run that finds it knows that the others exist.
  const all = [...draft.objects, { resource: resources.etcdClusters, object: cluster }];
  const secrets = all.filter(({ resource }) => resource === resources.secrets);
  if (flags["secrets-only"]) {
    await createAll(secrets, draft);
    return 0;
  }
  if (!flags.apply) {
    const shown = all.filter((it) => !secrets.includes(it));
    // kubectl reads YAML 1.1, in which a bare `yes` is no string.
    const style = { aliasDuplicateObjects: false, lineWidth: 0, version: "1.1" } as const;
    context.stdout(shown.map(({ object }) => stringify(object, style)).join("---\n"));
    context.stderr(
      `${adviceBefore(draft, cluster)}Nothing was changed. To run the move, add --apply.\n`,
    );
    const names = secrets.map(({ object }) => object.metadata.name).join(", ");
    if (names)
      context.stderr(
        `To apply the YAML yourself, first run this command with --secrets-only, which creates the Secrets ${names}.\n`,
      );
    return 0;
  }
  context.stderr(adviceBefore(draft, cluster));
  if (flags.storage !== undefined) await checkStorage(destinationOf(flags.storage, flags), context);
  await checkExists(resources.secrets, flags.secret, context);
  await checkRights(cluster, context);
  await createAll(all, draft);
  return followMove(await readCluster(draft.name, context), line, context);
}

/** Refuses a cluster that is not the import which the flags describe. */
async function readImporting(
  name: string,
  flags: Flags,
  context: CommandContext,
): Promise<EtcdCluster> {
  const cluster = await readCluster(name, context);
  const { spec, status } = cluster;
  const wanted = spec.bootstrap?.import;
  // bootstrap.import has no effect on a cluster that had formed before it was set.
  const willImport = wanted !== undefined && lifeOf(cluster).kind !== "Formed";
  if (status?.import === undefined && !willImport) {
    throw new Refusal(`EtcdCluster ${name} exists, and is not an import`);
  }
  const from = flags["from-statefulset"];
  // In mode Snapshot the spec names no StatefulSet, so its endpoints show the source.
  const importsFrom = (set: string): boolean =>
    wanted?.statefulSet === set ||
    wanted?.endpoints.some((url) => url.includes(`//${set}-0.`)) === true;
  if (from && !importsFrom(from)) {
    throw new Refusal(
      `choose another name: EtcdCluster ${name} does not import StatefulSet ${from}`,
    );
  }
  return cluster;
}

async function resume(
  cluster: EtcdCluster,
  line: CommandLine,
  context: CommandContext,
): Promise<number> {
  const { name } = cluster.metadata;
  if (line.flags.snapshot && cluster.spec.bootstrap?.import?.mode !== "Snapshot") {
    throw new Refusal(
      `${name} began without --snapshot. End that attempt first: ${importCommand(cluster, "--abort", context)}`,
    );
  }
  context.stderr(
    `EtcdCluster ${name} exists, and keeps its spec. To change it, use kubectl edit.\n`,
  );
  if (!line.flags.apply) {
    context.stderr(withReminder(describeImport(cluster, context), context));
    return 0;
  }
  await checkRights(cluster, context);
  return followMove(cluster, line, context);
}

async function abort(name: string, line: CommandLine, context: CommandContext): Promise<number> {
  const { api, namespace } = context;
  const readUnfinished = async (): Promise<EtcdCluster> => {
    const cluster = await readImporting(name, line.flags, context);
    if (cluster.status?.import?.phase !== "Completed") return cluster;
    throw new Refusal(
      `the import has completed, so ${name} may hold the only current data. To return to etcd, see docs/migration.md#back-to-etcd`,
    );
  };
  const cluster = await readUnfinished();
  const { uid, deletionTimestamp } = cluster.metadata;
  await checkRights(cluster, context);
  if (deletionTimestamp !== undefined) return followMove(cluster, line, context);
  const question = `Delete EtcdCluster ${name}, and return to the old members?`;
  const isConfirmed = line.flags.yes || (await context.confirm?.(question));
  if (!isConfirmed) throw new Refusal("nothing was changed; --yes aborts without a question");
  for (let tries = 1; ; tries++) {
    // The import may have completed meanwhile.
    const { resourceVersion } = (await readUnfinished()).metadata;
    try {
      await api.delete(resources.etcdClusters, namespace, name, { uid, resourceVersion });
      return followMove(cluster, line, context);
    } catch (error) {
      if (!isConflict(error) || tries === 5) throw error;
    }
  }
}
