/**
 * Keeps the outcome of a request in an annotation, which survives when Velero or `kubectl get` copies
 * the object without its status and UID. See src/operator/DESIGN.md#copies.
 */
import { canonical } from "./cluster/objects/index.ts";
import { type KubeApi, KubeError } from "./runtime/index.ts";
import { type KubeObject, resourceOf } from "./types/index.ts";

export const annotationRecord = "quoin.dev/record";

/** The annotation of a request that has begun. `outcome` is its status once it has ended. */
export function recordText({ metadata: { name, uid } }: KubeObject, outcome?: object): string {
  const { conditions: _c, observedGeneration: _g, ...status } = { ...outcome } as Fields;
  return canonical({ name, uid, status });
}

type Fields = Record<string, unknown>;

/**
 * What the original had recorded, if this object is a copy. It is empty if the original had not ended.
 * A copy under another name is a new request.
 */
export function copiedStatus<Status>({
  metadata,
}: KubeObject<unknown, Status>): Partial<Status> | undefined {
  try {
    const { name, uid, status } = JSON.parse(metadata.annotations?.[annotationRecord] ?? "{}");
    return name === metadata.name && uid !== metadata.uid ? { ...status } : undefined;
  } catch {
    return undefined;
  }
}

export const lacksRecord = ({ metadata }: KubeObject, text: string | undefined): boolean =>
  text !== undefined &&
  metadata.annotations?.[annotationRecord] !== text &&
  !metadata.deletionTimestamp;

/** Does nothing if the object is gone, or if an older Role does not allow it. Throws KubeError. */
export async function writeRecord(
  api: KubeApi,
  object: KubeObject,
  text: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  if (!lacksRecord(object, text)) return;
  const { namespace, name, uid } = object.metadata;
  const metadata = { uid, annotations: { [annotationRecord]: text } };
  try {
    await api.patch(resourceOf(object.kind), namespace, name, { metadata }, signal);
  } catch (error) {
    if (!(error instanceof KubeError && [403, 404].includes(error.status))) throw error;
  }
}
