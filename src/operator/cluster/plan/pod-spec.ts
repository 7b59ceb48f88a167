/**
 * Limits the size of the containers, volumes and security contexts in spec.pod. The CRD does not
 * list their fields, so its rules cannot measure them.
 */

import { type EtcdClusterSpec, explainStop, type Message } from "../../types/index.ts";
import { openPodFields } from "../objects/index.ts";

/**
 * The operator keeps a copy of each member's StatefulSet in an annotation of its volume. Kubernetes
 * allows 256 KiB for all annotations of an object.
 */
const openBytesMax = 64 * 1024;

/** What to change in spec.pod, or undefined. */
export function podSpecProblem(spec: EtcdClusterSpec): Message | undefined {
  const bytes = Buffer.byteLength(JSON.stringify(openPodFields(spec)));
  if (bytes <= openBytesMax) return undefined;
  return explainStop(
    "spec.pod is too large",
    `shorten the containers and volumes in spec.pod from ${bytes} to at most ${openBytesMax} bytes: put long scripts into a ConfigMap`,
  );
}
