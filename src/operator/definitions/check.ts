/** Asks the API server whether its CRDs have every field of this operator's. See DESIGN.md#the-check. */

import { quoinVersion } from "../../lib/version.ts";
import type { OperatorOptions } from "../options.ts";
import { type KubeApi, KubeError, type Resource, unknownFields } from "../runtime/index.ts";
import { allFields } from "../types/generated/fields.ts";
import { explainStop, render, resources } from "../types/index.ts";

/** The resources that Quoin's CRDs define. */
export const ownResources: readonly Resource[] = Object.values(resources).filter(
  ({ kind }) => kind in allFields,
);

export const definitionName = ({ plural, group }: Resource): string => `${plural}.${group}`;

export type OutdatedDefinition =
  | { readonly kind: "Missing"; readonly resource: Resource }
  | { readonly kind: "Older"; readonly resource: Resource; readonly lacks: readonly string[] };

/** Where the operator may send the check. With a ClusterRole, any namespace will do. */
export const checkNamespaces = (options: OperatorOptions): readonly string[] =>
  options.watchNamespaces.length > 0 ? options.watchNamespaces : [options.leaderElectionNamespace];

/** No object can have this name, because of its capital letters. */
const probeName = "DefinitionCheck";

/**
 * Undefined if the CRD has every field. Tries each of `namespaces` until the operator has its
 * permissions in one. Throws if the API server gives no verdict.
 */
export async function checkDefinition(
  api: KubeApi,
  resource: Resource,
  namespaces: readonly string[],
  signal?: AbortSignal,
): Promise<OutdatedDefinition | undefined> {
  const { apiVersion, kind } = resource;
  let refusal: KubeError | undefined;
  for (const namespace of namespaces) {
    const probe = {
      apiVersion,
      kind,
      metadata: { name: probeName, namespace },
      ...allFields[kind],
    };
    try {
      await api.replaceStatus(resource, probe, signal, "strictDryRun");
      return undefined;
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      const lacks = unknownFields(error);
      if (lacks.length > 0) return { kind: "Older", resource, lacks };
      // The API server names the object only if it serves the kind, and has accepted the fields.
      if (error.status === 404)
        return error.message.includes(probeName) ? undefined : { kind: "Missing", resource };
      if (error.status !== 403) throw error;
      refusal = error;
    }
  }
  // The controller of an optional kind reports missing permissions itself.
  if (resource.optional) return undefined;
  throw refusal;
}

/** Checks every CRD. Throws if none is known to be outdated, and one has no verdict. */
export async function findOutdated(
  api: KubeApi,
  namespaces: readonly string[],
  signal?: AbortSignal,
): Promise<OutdatedDefinition[]> {
  const results = await Promise.allSettled(
    ownResources.map((resource) => checkDefinition(api, resource, namespaces, signal)),
  );
  const outdated = results.flatMap((it) => (it.status === "fulfilled" && it.value) || []);
  const failure = results.find((it) => it.status === "rejected");
  if (outdated.length === 0 && failure !== undefined) throw failure.reason;
  return outdated;
}

export function outdatedMessage(outdated: readonly OutdatedDefinition[]): string {
  const message = explainStop(
    `the operator acts on nothing until it has its own CRDs: ${outdated.map(faultText).join("; ")}`,
    `apply the CRDs of Quoin ${quoinVersion} (crds/, or helm upgrade with crds.install=true)`,
  );
  return render(message);
}

function faultText(outdated: OutdatedDefinition): string {
  const name = definitionName(outdated.resource);
  if (outdated.kind === "Missing") return `${name} is missing`;
  const [first, ...others] = outdated.lacks;
  return `${name} lacks ${first}${others.length > 0 ? " and more" : ""}`;
}
