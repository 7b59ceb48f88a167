/**
 * Creates the objects for the import of a running etcd. All get a dry run first, so that a refusal
 * leaves nothing half done.
 */
import { KubeError, orUndefined, unknownFields } from "../../operator/runtime/index.ts";
import { resources, type Secret } from "../../operator/types/index.ts";
import { kubectlFor } from "../commands/printed.ts";
import { Refusal } from "../context.ts";
import { type ImportDraft, labelImport } from "./draft.ts";

type Wanted = ImportDraft["objects"][number];

export async function createAll(objects: readonly Wanted[], draft: ImportDraft): Promise<void> {
  for (const wanted of objects) await write(wanted, draft, "strictDryRun").catch(explain);
  for (const wanted of objects) {
    const { kind, metadata } = wanted.object;
    const result = await write(wanted, draft, "strict");
    draft.context.stdout(`${kind} ${metadata.namespace}/${metadata.name} ${result}\n`);
  }
}

/** Creates the object, or updates one from an earlier attempt. A PVC is kept as it is. */
async function write(
  { resource, object }: Wanted,
  draft: ImportDraft,
  mode: "strict" | "strictDryRun",
): Promise<"created" | "updated" | "kept"> {
  const { api, namespace } = draft.context;
  const { kind, metadata, spec, data }: Secret = object;
  const found = await orUndefined(api.get(resource, namespace, metadata.name));
  if (found === undefined) {
    await api.create(resource, object, undefined, mode);
    return "created";
  }
  if (found.metadata.labels?.[labelImport] !== draft.name) {
    throw new Refusal(
      `choose another name for the cluster: ${kind} ${metadata.name} exists, and is not from an earlier import`,
    );
  }
  if (found.metadata.deletionTimestamp !== undefined) {
    const holder =
      resource === resources.volumes
        ? `. The pods of its EtcdBackups hold it: see ${kubectlFor(draft.context)} describe pvc ${metadata.name}`
        : "";
    throw new Refusal(`wait until ${kind} ${metadata.name} is gone: it is being deleted${holder}`);
  }
  if (resource === resources.volumes) return "kept";
  await api.setFields(
    resource,
    object,
    data ? { "/data": data } : { "/spec": spec },
    undefined,
    mode,
  );
  return "updated";
}

function explain(error: unknown): never {
  if (!(error instanceof KubeError) || unknownFields(error).length > 0) throw error;
  const isMissing = error.status === 404;
  throw new Refusal(
    `nothing was created${isMissing ? "; install the operator and its definitions" : ""}: ${error.message}`,
  );
}
