/**
 * Takes one step of a backup's or a schedule's plan. Each step is conditional on what was observed.
 */
import { assertNever } from "../../lib/assert.ts";
import { type KubeApi, orUndefined } from "../runtime/index.ts";
import { controllerRef, type KubeObject, resourceOf, resources } from "../types/index.ts";
import { annotationAdopted, finalizer } from "./objects/names.ts";
import type { Step } from "./plan/types.ts";

/** Throws KubeError. `owner` is the current version of the object being reconciled. */
export async function act(
  step: Step,
  owner: KubeObject,
  api: KubeApi,
  signal: AbortSignal,
): Promise<void> {
  const { namespace } = owner.metadata;
  switch (step.kind) {
    case "create":
      // A Job has the user's containers and volumes. A misspelt field in them must not be dropped.
      await api.create(
        resourceOf(step.object.kind),
        step.object,
        signal,
        step.object.kind === "Job" ? "strict" : undefined,
      );
      return;
    case "apply": {
      const { object, uid } = step;
      const metadata = uid === undefined ? object.metadata : { ...object.metadata, uid };
      // Do not force a new object: another owner may have just created one with this name.
      const options = { force: uid !== undefined, signal };
      await api.apply(resourceOf(object.kind), { ...object, metadata }, options);
      return;
    }
    case "suspend": {
      const body = { metadata: { uid: step.uid }, spec: { suspend: step.suspend } };
      await orUndefined(api.patch(resources.cronJobs, namespace, step.name, body, signal));
      return;
    }
    case "scale": {
      const body = { metadata: { uid: step.uid }, spec: { replicas: step.replicas } };
      await orUndefined(api.patch(resources.deployments, namespace, step.name, body, signal));
      return;
    }
    case "delete": {
      const propagation = step.target === "Job" && !step.inBackground ? "Foreground" : "Background";
      const options = { uid: step.uid, propagation, signal } as const;
      await orUndefined(api.delete(resourceOf(step.target), namespace, step.name, options));
      return;
    }
    case "hold": {
      const { name, resourceVersion, finalizers = [] } = owner.metadata;
      const others = finalizers.filter((it) => it !== finalizer);
      const wanted = step.hasFinalizer ? [...others, finalizer] : others;
      const body = { metadata: { resourceVersion, finalizers: wanted } };
      await orUndefined(api.patch(resourceOf(owner.kind), namespace, name, body, signal));
      return;
    }
    case "own": {
      const { name, resourceVersion } = step.object.metadata;
      const body = { metadata: { resourceVersion, ownerReferences: [controllerRef(owner)] } };
      await orUndefined(api.patch(resourceOf(step.object.kind), namespace, name, body, signal));
      return;
    }
    case "adopted": {
      const body = { metadata: { uid: step.uid, annotations: { [annotationAdopted]: "true" } } };
      await orUndefined(api.patch(resources.jobs, namespace, step.job, body, signal));
      return;
    }
    default:
      assertNever(step);
  }
}
