/**
 * The `--experimental-*` flags of etcd 3.5 and 3.6 that 3.7 has under another name. Source: etcd 3.5
 * server/etcdmain/config.go and 3.6 server/embed/config.go.
 */
import { flag, type ServerFlag } from "./flag.ts";

/** These have only lost the prefix. */
const unprefixed = [
  "bootstrap-defrag-threshold-megabytes",
  "compact-hash-check-time",
  "compaction-batch-limit",
  "compaction-sleep-interval",
  "corrupt-check-time",
  "distributed-tracing-address",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "distributed-tracing-service-name",
  "downgrade-check-time",
  "enable-distributed-tracing",
  "memory-mlock",
  "peer-skip-client-san-verification",
  "snapshot-catchup-entries",
  "warning-apply-duration",
  "warning-unary-request-duration",
  "watch-progress-notify-interval",
];

/** These have become feature gates. */
const gates = {
  "compact-hash-check-enabled": "CompactHashCheck",
  "enable-lease-checkpoint": "LeaseCheckpoint",
  "enable-lease-checkpoint-persist": "LeaseCheckpointPersist",
  "initial-corrupt-check": "InitialCorruptCheck",
  "stop-grpc-service-on-defrag": "StopGRPCServiceOnDefrag",
  "txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
};

export interface RenamedFlag extends ServerFlag {
  /** The flag that takes the value, or the name of the feature gate. */
  readonly successor: ServerFlag | string;
}

/** A row for each earlier name. Its `help` is what to write instead. */
export function renamedFrom(current: readonly ServerFlag[]): RenamedFlag[] {
  const asFlags = current
    .filter(({ name }) => unprefixed.includes(name))
    .map((successor) => ({
      ...successor,
      name: `experimental-${successor.name}`,
      help: `--${successor.name}`,
      successor,
    }));
  const asGates = Object.entries(gates).map(([name, successor]) => ({
    ...flag(`experimental-${name}`, "bool", "false", { help: `--feature-gates=${successor}=BOOL` }),
    successor,
  }));
  return [...asFlags, ...asGates];
}
