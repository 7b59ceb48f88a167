import { type Ending, endings } from "../../../rigs/kube/kubelet.ts";
import type { JobReport, Manifest } from "../../../src/backup/index.ts";
import type { Pod } from "../../../src/operator/types/index.ts";

/** How each attempt of a Job exits, by Job name. The default is success. */
export const scripts = new Map<string, (Ending | "run")[]>();
export const deleted: string[] = [];

const argOf = (pod: Pod, flag: string): string =>
  pod.spec?.containers[0]?.args?.find((a) => a.startsWith(`--${flag}=`))?.split("=")[1] ?? "";
const jobOf = (pod: Pod): string => pod.metadata.labels?.["batch.kubernetes.io/job-name"] ?? "";

export function manifest(pod: Pod): Manifest {
  const now = new Date().toISOString().replace(/\.\d+Z$/, "Z");
  const key = `default/a/20260101T000000Z-${jobOf(pod).slice(0, 8)}.db.zst`;
  return {
    format: "quoin-backup/v1",
    key,
    cluster: { namespace: "default", name: "a", clusterID: "c1" },
    lineage: argOf(pod, "lineage"),
    backup: argOf(pod, "backup").replace("$(BACKUP_NAME)", jobOf(pod)),
    compression: "zstd",
    sizeBytes: 100,
    sha256: "ab".repeat(32),
    snapshotBytes: 200,
    ...(argOf(pod, "encrypt-to-file") && { encryption: { recipients: ["age1x"] } }),
    revision: 7,
    compactRevision: 1,
    hashKV: 5,
    quoinVersion: "0.1.0",
    possiblyStale: false,
    startTime: now,
    completionTime: now,
    verified: { kind: "Checksum", time: now },
    ...(argOf(pod, "encrypt-to") && { encryption: { recipients: [argOf(pod, "encrypt-to")] } }),
    ...(argOf(pod, "lock-period") && {
      lock: { mode: "Governance", until: "2126-01-01T00:00:00Z" },
    }),
  };
}

export const says = (report: JobReport, exitCode = 0): Ending => ({
  exitCode,
  message: JSON.stringify(report),
});
/** Exit code 3 is a permanent failure. Any other code causes a retry. */
export const fails = (reason: NonNullable<JobReport["reason"]>, exitCode = 3): Ending =>
  says({ outcome: "Failed", reason, message: `it was ${reason}`, seconds: {} }, exitCode);
const succeeds = (pod: Pod): Ending => {
  const m = manifest(pod);
  const uri = `s3://backups/${m.key}`;
  return says({ outcome: "Succeeded", message: "stored", manifest: m, uri, seconds: {} });
};

/** The attempt number of each pod, by its uid. */
const attempts = new Map<string, Map<string, number>>();

endings.set("backup-job", (pod) => {
  const job = jobOf(pod);
  const seen = attempts.get(job) ?? new Map<string, number>();
  attempts.set(job, seen);
  const uid = pod.metadata.uid ?? "";
  const attempt = seen.get(uid) ?? seen.size;
  seen.set(uid, attempt);
  const script = scripts.get(job);
  const step = script?.[Math.min(attempt, script.length - 1)];
  return step === "run" ? undefined : (step ?? succeeds(pod));
});
endings.set("backup-delete-job", (pod) => {
  deleted.push(`${argOf(pod, "key")} ${argOf(pod, "lineage")}`);
  return says({ outcome: "Succeeded", message: "deleted", seconds: {} });
});
