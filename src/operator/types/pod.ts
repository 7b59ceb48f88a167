/** What users can add to the pods of members and of Jobs, under Kubernetes' own field names. */
import type {
  V1Container,
  V1EnvFromSource,
  V1EnvVar,
  V1PodSecurityContext,
  V1SecurityContext,
  V1Volume,
  V1VolumeMount,
} from "@kubernetes/client-node";

/** The fields that spec.pod and every `job` have in common. */
export interface PodExtras {
  /** Merged over the defaults, field by field. */
  readonly securityContext?: V1PodSecurityContext;
  /** For Quoin's container. Merged over the defaults, field by field. */
  readonly containerSecurityContext?: V1SecurityContext;
  readonly serviceAccountName?: string;
  /** Default false. */
  readonly automountServiceAccountToken?: boolean;
  readonly schedulerName?: string;
  readonly runtimeClassName?: string;
  readonly priorityClassName?: string;
  readonly terminationGracePeriodSeconds?: number;
  readonly initContainers?: readonly V1Container[];
  readonly volumes?: readonly V1Volume[];
  /** These three are for Quoin's container. */
  readonly volumeMounts?: readonly V1VolumeMount[];
  readonly env?: readonly V1EnvVar[];
  readonly envFrom?: readonly V1EnvFromSource[];
}

interface ProbeTimings {
  readonly initialDelaySeconds?: number;
  readonly periodSeconds?: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

export interface Probes {
  readonly startup?: ProbeTimings;
  readonly liveness?: ProbeTimings;
  readonly readiness?: ProbeTimings;
}
