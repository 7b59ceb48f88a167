/**
 * Queries the endpoints of spec.bootstrap.import.
 *
 * They belong to the running etcd that is being imported (the old cluster). In mode Join, new
 * members join it. In mode Snapshot, a Job copies its data once.
 */

import { messageOf } from "../../../lib/caught.ts";
import { AccessDenied, type EtcdStatus, hostOf, type MemberUser } from "../../etcd/index.ts";
import { orUndefined } from "../../runtime/index.ts";
import { type EtcdCluster, resources, type Secret } from "../../types/index.ts";
import type { ObserveContext } from "./context.ts";
import { importRoutes, noRouteText } from "./import-routes.ts";
import { liveMembers, probeAll } from "./members.ts";
import { type OperatorCredentials, textOf } from "./secrets.ts";
import type { OldCluster } from "./types.ts";

interface Access {
  readonly credentials?: OperatorCredentials | undefined;
  readonly user: MemberUser | undefined;
}

/**
 * How long the old cluster is still queried after a snapshot import has completed. Clients move
 * only afterwards, and the operator warns if they have written to the old cluster meanwhile.
 */
const watchMs = 3_600_000;

/** Undefined if no import needs the old cluster now. Throws KubeError. */
export async function observeOldCluster(
  cluster: EtcdCluster,
  access: Access,
  context: ObserveContext,
): Promise<OldCluster | undefined> {
  const endpoints = endpointsInUse(cluster);
  if (endpoints.length === 0 || !isWatched(cluster, context.clock.wallMs())) return undefined;
  const credentials = await credentialsOf(cluster, access, context);
  if (typeof credentials === "string") {
    return { answers: new Map(), errors: new Map(endpoints.map((url) => [url, credentials])) };
  }
  const routes = await importRoutes(cluster, endpoints, context);
  for (const [url, route] of routes) {
    context.etcd.secure(
      route,
      credentials && { ...credentials, serverName: hostOf(url) },
      access.user,
    );
  }
  const byUrl = new Map([...routes.values()].map((url) => [url, url]));
  const statuses = await probeAll(byUrl, context);
  const { answers, errors } = statuses;
  const forbidden = endpoints.filter((url) => !routes.has(url));
  for (const url of forbidden) errors.set(url, noRouteText);
  for (const [url, status] of answers) {
    if (!isOutdated(cluster, status)) continue;
    answers.delete(url);
    errors.set(url, `its log ends at index ${status.raftIndex}, before that of the new members`);
  }
  const known = { answers, errors, forbidden, hasCertificate: Boolean(credentials?.cert) };
  const list = await liveMembers(byUrl, statuses, context);
  if (list instanceof AccessDenied) return { ...known, denied: list.message };
  const [first] = answers.keys();
  if (cluster.status?.import?.phase !== "Checking" || !list || !first) return { ...known, list };
  try {
    return { ...known, list, survey: await context.etcd.survey(first, context.signal) };
  } catch (error) {
    context.signal.throwIfAborted();
    if (error instanceof AccessDenied) return { ...known, denied: error.message };
    return { ...known, list, errors: errors.set(first, messageOf(error)) };
  }
}

/**
 * Leaves out the endpoints of removed members, each of which would cost every reconcile a timeout.
 * An endpoint can be matched with a member only by its pod's name, so all are used unless every
 * remaining member has a match.
 */
function endpointsInUse({ spec, status }: EtcdCluster): readonly string[] {
  const all = spec.bootstrap?.import?.endpoints ?? [];
  const { phase, oldMembers = [] } = status?.import ?? {};
  const listed = all.filter((url) => oldMembers.includes(hostOf(url).split(".")[0] ?? ""));
  return phase === "TakingOver" && listed.length === oldMembers.length ? listed : all;
}

/** Whether the import is running, or is within `watchMs` and has not yet seen such a write. */
function isWatched({ status }: EtcdCluster, nowMs: number): boolean {
  if (status?.import === undefined) return false;
  const { phase, since, snapshotRevision, movedRevision } = status.import;
  if (phase !== "Completed") return true;
  const isOpen = snapshotRevision !== undefined && movedRevision === undefined;
  return isOpen && nowMs - Date.parse(since) < watchMs;
}

/**
 * Whether an old member's log ends before that of a new voter. The old pod's start script may have
 * formed a new cluster on an emptied volume, with the same cluster and member ids. That cluster's
 * member list lacks the new members, and would make the plan stop them.
 */
const isOutdated = ({ spec, status }: EtcdCluster, { raftIndex }: EtcdStatus): boolean =>
  spec.bootstrap?.import?.mode !== "Snapshot" &&
  (status?.members ?? []).some((it) => !it.learner && raftIndex < (it.raftIndex ?? 0));

/** Returns undefined for plain text, or a string that explains why there are no credentials. */
async function credentialsOf(
  { metadata: { namespace }, spec }: EtcdCluster,
  { credentials }: Access,
  { api, signal }: ObserveContext,
): Promise<OperatorCredentials | string | undefined> {
  const { endpoints = [], tlsSecretRef } = spec.bootstrap?.import ?? {};
  if (!endpoints[0]?.startsWith("https:")) return undefined;
  if (tlsSecretRef === undefined) return credentials ?? "the operator has no client certificate";
  const { name } = tlsSecretRef;
  const secret = await orUndefined(api.get<Secret>(resources.secrets, namespace, name, signal));
  const ca = textOf(secret, "ca.crt");
  if (ca === "") return `Secret ${name} ${secret ? "needs ca.crt" : "does not exist"}`;
  return { ca, cert: textOf(secret, "tls.crt"), key: textOf(secret, "tls.key") };
}
