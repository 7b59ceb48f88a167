/** Finds the operator that would run an import, and what its flags do not allow. */
import { UsageError } from "../../cli/index.ts";
import { parseOptions } from "../../operator/index.ts";
import { KubeError } from "../../operator/runtime/index.ts";
import {
  type Confinement,
  type Deployment,
  type EtcdCluster,
  importGrant,
  isListed,
  issuerGrant,
  listingAdvice,
  resources,
} from "../../operator/types/index.ts";
import { readOperators } from "../cluster-objects.ts";
import { Refusal } from "../context.ts";
import type { ImportDraft } from "./draft.ts";

export interface FoundOperator {
  readonly namespace: string;
  /** Unknown if the Deployment cannot be read, or if its flags leave it to the version's default. */
  readonly allows: Confinement | "Everything" | "Unknown";
}

/** Where the manifests install the operator. */
const usualNamespace = "quoin-system";

/**
 * Those that may serve the import's namespace. Anyone can give a Deployment the operator's label, so
 * one in the usual namespace hides all others.
 */
export async function findOperators({ context, flags }: ImportDraft): Promise<FoundOperator[]> {
  const deployments = await readOperators<Deployment>(resources.deployments, context).catch(
    (error: unknown) => {
      if (error instanceof KubeError && error.status === 403) return [];
      throw error;
    },
  );
  const found = operatorsOf(context.namespace, deployments);
  const given = flags["operator-namespace"];
  const namespace = given ?? usualNamespace;
  const there = found.filter((it) => it.namespace === namespace);
  if (there.length > 0) return there;
  return given === undefined && found.length > 0 ? found : [{ namespace, allows: "Unknown" }];
}

/** The operators among `deployments` that may serve this namespace. */
export function operatorsOf(served: string, deployments: readonly Deployment[]): FoundOperator[] {
  return deployments.flatMap(({ metadata, spec }): FoundOperator[] => {
    const { containers = [] } = spec?.template.spec ?? {};
    const args = containers.find((it) => it.args?.[0] === "operator")?.args?.slice(1) ?? [];
    const options = optionsIn(args);
    const { watchNamespaces = [], confinement } = options ?? {};
    if (watchNamespaces.length > 0 && !watchNamespaces.includes(served)) return [];
    const isStated = options && args.some((it) => it.startsWith("--untrusted-namespaces"));
    const allows = isStated ? (confinement ?? "Everything") : "Unknown";
    return [{ namespace: metadata.namespace ?? "", allows }];
  });
}

/** Undefined if this plugin does not know one of the flags. */
function optionsIn(args: readonly string[]): ReturnType<typeof parseOptions> | undefined {
  try {
    return parseOptions(args, {});
  } catch (error) {
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}

export function namespaceOfOperator(operators: readonly FoundOperator[]): string {
  const [first = usualNamespace, ...more] = new Set(operators.map((it) => it.namespace));
  if (more.length === 0) return first;
  throw new Refusal(
    `add --operator-namespace=NAMESPACE: the network policies must admit the operator, and ${[first, ...more].join(", ")} each have a Deployment with its label`,
  );
}

/**
 * Refuses an import that the operator would refuse. It only warns if the operator's flags are
 * unknown, or if the command changes nothing.
 */
export function checkAllowed(
  { flags, pod, warnings }: ImportDraft,
  { spec }: EtcdCluster,
  operators: readonly FoundOperator[],
): void {
  const needed = [
    issuerGrant("client", spec.tls?.client?.issuerRef),
    issuerGrant("peer", spec.tls?.peer?.issuerRef),
    // The address of such a pod is its node's.
    ...(pod.hostNetwork ? (spec.bootstrap?.import?.endpoints ?? []).map(importGrant) : []),
  ].filter((it) => it !== undefined);
  const [only, ...others] = operators;
  const allows = only !== undefined && others.length === 0 ? only.allows : "Unknown";
  if (allows === "Everything") return;
  const missing = needed.filter((it) => allows === "Unknown" || !isListed(allows, it));
  if (missing.length === 0) return;
  const advice = [...new Set(missing.map(listingAdvice))].join(", and ");
  if (allows === "Unknown") {
    warnings.push(`The operator's flags could not be read. Unless it is done already, ${advice}.`);
  } else if (flags.apply || flags["secrets-only"]) {
    throw new Refusal(`${advice}: the operator would refuse this import. Nothing was changed`);
  } else warnings.push(`THE OPERATOR WOULD REFUSE THIS IMPORT. First ${advice}.`);
}
