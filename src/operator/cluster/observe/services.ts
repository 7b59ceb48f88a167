/**
 * Reads the member Services, and asks by a dry run whether Kubernetes accepts their changes.
 *
 * A member Service (spec.memberServices) leads to one member. The plan reports and skips a refused
 * change, because a step that keeps failing would block repairs.
 */
import { isDeepStrictEqual } from "node:util";
import { isSameContent, KubeError, orUndefined } from "../../runtime/index.ts";
import {
  type ClusterGrant,
  type EtcdCluster,
  isControlledBy,
  listingAdvice,
  mayUse,
  resources,
  type Service,
  serviceGrant,
} from "../../types/index.ts";
import {
  buildService,
  componentMemberService,
  type DesiredService,
  desiredServices,
  hasSettings,
  labelCluster,
  labelComponent,
  ownServiceGrants,
  selectedMember,
  settingsDigest,
  surplusMemberServices,
} from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";

export interface ObservedServices {
  /** Includes those that the spec no longer asks for. */
  readonly memberServices?: readonly Service[];
  /** Why a Service cannot get its settings or cannot be deleted, by the Service's name. */
  readonly serviceRefusals?: ReadonlyMap<string, string>;
}

export async function observeServices(
  cluster: EtcdCluster,
  clientService: Service | undefined,
  context: ObserveContext,
): Promise<ObservedServices> {
  const { name, namespace } = cluster.metadata;
  const labelSelector = `${labelCluster}=${name},${labelComponent}=${componentMemberService}`;
  const options = { namespace, labelSelector, signal: context.signal };
  const memberServices = [
    ...(await context.reader.list<Service>(resources.services, options)).items,
  ];
  const inUse = ownServiceGrants(cluster, clientService, memberServices);
  const serviceRefusals = new Map<string, string>();
  for (const desired of desiredServices(cluster)) {
    let live = desired.isForMember
      ? memberServices.find(({ metadata }) => metadata.name === desired.name)
      : clientService;
    if (live === undefined && desired.isForMember) {
      // A Service of this name may lack the labels.
      live = await orUndefined(
        context.api.get<Service>(resources.services, namespace, desired.name, context.signal),
      );
      if (live !== undefined) memberServices.push(live);
    }
    const refusal = await refusalOf(cluster, desired, live, inUse, context);
    if (refusal !== undefined) serviceRefusals.set(desired.name, refusal);
  }
  for (const service of surplusMemberServices(cluster, memberServices)) {
    const refusal = await deletionRefusal(service, context);
    if (refusal !== undefined) serviceRefusals.set(service.metadata.name, refusal);
  }
  return { memberServices, serviceRefusals };
}

/** Why the Service cannot get the spec's settings. `inUse` has the types of the cluster's Services. */
async function refusalOf(
  cluster: EtcdCluster,
  desired: DesiredService,
  live: Service | undefined,
  inUse: readonly ClusterGrant[],
  { api, signal, confinement }: ObserveContext,
): Promise<string | undefined> {
  if (desired.settings === undefined && settingsDigest(live) === undefined) return undefined;
  if (live !== undefined && !isControlledBy(live, cluster.metadata.uid ?? "")) {
    return "it exists, and this cluster does not control it";
  }
  const wanted = buildService(cluster, desired, live, selectedMember(live));
  if (live !== undefined && hasSettings(live, wanted)) return undefined;
  const grant = serviceGrant(
    desired.isForMember ? "memberServices" : "clientService",
    wanted.spec?.type,
  );
  const isInUse = inUse.some((it) => isDeepStrictEqual(it, grant));
  if (grant !== undefined && !mayUse(confinement, cluster, grant, isInUse))
    return `the type ${grant.value} is not allowed. Set the type ClusterIP, or ${listingAdvice(grant)}`;
  try {
    const tried = await api.apply(resources.services, wanted, { force: true, signal }, "dryRun");
    const changesNothing = live !== undefined && isSameContent(tried, live);
    return changesNothing ? "an admission webhook or policy overrides a setting" : undefined;
  } catch (error) {
    return refusalText(error);
  }
}

async function deletionRefusal(
  { metadata: { namespace, name } }: Service,
  { api, signal }: ObserveContext,
): Promise<string | undefined> {
  try {
    await orUndefined(api.delete(resources.services, namespace, name, { dryRun: true, signal }));
    return undefined;
  } catch (error) {
    return refusalText(error);
  }
}

/** Returns the message of a refusal, and rethrows any other error. */
function refusalText(error: unknown): string {
  // Status 500 is the answer if a webhook is down or no node port is free.
  if (!(error instanceof KubeError && [400, 403, 422, 500].includes(error.status))) throw error;
  return error.message.slice(0, 600);
}
