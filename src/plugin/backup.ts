/** `kubectl quoin backup`: creates an EtcdBackup. */

import {
  type BackupOptions,
  type EtcdBackup,
  type EtcdBackupSchedule,
  type EtcdCluster,
  optionsOf,
  resources,
  type Verification,
} from "../operator/types/index.ts";
import { readReferring } from "./cluster-objects.ts";
import type { CommandLine } from "./command-line.ts";
import { type CommandContext, nameOf, Refusal } from "./context.ts";
import { follow, type Story } from "./follow.ts";
import { checkStorage, destinationOf } from "./storage.ts";
import { size } from "./table.ts";

const verifications: readonly Verification[] = ["None", "Checksum", "Restore"];

/** Resolves to the exit code. Throws Refusal, TypeError or KubeError. */
export async function backup(line: CommandLine, context: CommandContext): Promise<number> {
  const { api, namespace, clock, stdout } = context;
  const { cluster, flags, timeoutMs } = line;
  // Fail now on a misspelt name. Otherwise the backup would wait for that cluster.
  await api.get<EtcdCluster>(resources.etcdClusters, namespace, cluster);
  const options = await optionsFor(line, context);
  const verify = flags.verify === undefined ? undefined : verificationOf(flags.verify);
  const { apiVersion, kind } = resources.etcdBackups;
  const made = await api.create<EtcdBackup>(resources.etcdBackups, {
    apiVersion,
    kind,
    metadata: { name: flags.name ?? nameOf(cluster, clock), namespace },
    spec: {
      ...options,
      clusterRef: { name: cluster },
      ...(verify === undefined ? {} : { verify }),
    },
  });
  const { name } = made.metadata;
  stdout(`EtcdBackup ${namespace}/${name} created\n`);
  if (!flags.wait) return 0;
  return follow(resources.etcdBackups, name, story, timeoutMs, context);
}

/** Takes the settings from --to, from --schedule, or from the cluster's only schedule. */
async function optionsFor(
  { cluster, flags }: CommandLine,
  context: CommandContext,
): Promise<Omit<BackupOptions, "clusterRef">> {
  const { api, namespace } = context;
  if (flags.to !== undefined) {
    if (flags.schedule !== undefined) throw new TypeError("give --to or --schedule, not both");
    const destination = destinationOf(flags.to, flags);
    await checkStorage(destination, context);
    return { destination };
  }
  if (flags.schedule !== undefined) {
    return optionsOf(await api.get(resources.etcdBackupSchedules, namespace, flags.schedule));
  }
  const own = await readReferring<EtcdBackupSchedule>(
    resources.etcdBackupSchedules,
    cluster,
    context,
  );
  const [only] = own;
  if (only !== undefined && own.length === 1) return optionsOf(only);
  const names = own.map(({ metadata }) => metadata.name).join(", ");
  throw new Refusal(
    only === undefined
      ? `no destination: ${cluster} has no backup schedule; give --to=s3://BUCKET/PREFIX or --to=pvc://CLAIM`
      : `choose one of the schedules of ${cluster} by --schedule (${names}), or give --to`,
  );
}

function verificationOf(text: string): Verification {
  const found = verifications.find((it) => it === text);
  if (found !== undefined) return found;
  throw new TypeError(`set --verify to one of ${verifications.join(", ")}; it is "${text}"`);
}

const story: Story<EtcdBackup> = {
  lines: ({ status }) => {
    const { phase = "Pending", message = "" } = status ?? {};
    const isOver = phase === "Succeeded" || phase === "Failed" || phase === "Unknown";
    return isOver ? [] : [message === "" ? phase : `${phase}: ${message}`];
  },
  end: ({ status }) => {
    const { phase, artifact, verified, reason, message, possiblyStale } = status ?? {};
    if (phase === "Succeeded") {
      const proof = verified === undefined ? "not verified" : `verified by ${verified.kind}`;
      const stale = possiblyStale ? "; without quorum: it may lack acknowledged writes" : "";
      const what = `${size(artifact?.sizeBytes)}, revision ${artifact?.revision}`;
      return { ok: true, text: `Succeeded: ${artifact?.uri} (${what}, ${proof}${stale})` };
    }
    if (phase !== "Failed" && phase !== "Unknown") return undefined;
    return { ok: false, text: `${phase}: ${reason ?? ""} ${message ?? ""}`.trim() };
  },
};
