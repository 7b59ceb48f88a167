/**
 * Reads the operator's own login, the EtcdUsers that depend on client TLS, and a seed's users.
 *
 * The operator validates a seed before clients can reach it.
 *
 * Terms: src/operator/DESIGN.md#terms
 */
import { passwordBytesMax } from "../../../lib/secrets/password-limit.ts";
import { AccessDenied, type MemberUser, type SeedAccess } from "../../etcd/index.ts";
import { KubeError, orUndefined } from "../../runtime/index.ts";
import {
  authenticationOf,
  type EtcdCluster,
  type EtcdUser,
  explainStop,
  hasOwnData,
  lifeOf,
  type Message,
  nameInCluster,
  resources,
  type Secret,
} from "../../types/index.ts";
import { certificateSource, certificateSourceInSpec, hasTls } from "../objects/index.ts";
import type { ObserveContext } from "./context.ts";
import { wantedAccess } from "./recovery/wanted-access.ts";
import type { CertificateUser, Observed } from "./types.ts";

export interface ObservedUser {
  readonly user?: MemberUser;
  readonly userProblem?: Message;
}

/** Reads the Secret that spec.auth names. */
export async function observeUser(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<ObservedUser> {
  const name = cluster.spec.auth?.secretRef?.name;
  if (name === undefined) return {};
  const { namespace } = cluster.metadata;
  let secret: Secret | undefined;
  try {
    secret = await orUndefined(
      context.api.get<Secret>(resources.secrets, namespace, name, context.signal),
    );
  } catch (error) {
    if (!(error instanceof KubeError && error.status === 403)) throw error;
    const userProblem = explainStop(
      `the operator may not read Secret ${name} of spec.auth`,
      "install the operator with rbac.tls true, which gives the right to read Secrets",
    );
    return { userProblem };
  }
  if (secret === undefined) return { userProblem: `Secret ${name} of spec.auth does not exist` };
  const text = (key: string): string =>
    Buffer.from(secret.data?.[key] ?? "", "base64")
      .toString()
      .replace(/\r?\n$/, "");
  const user = { name: text("username"), password: text("password") };
  if (user.name === "" || user.password === "")
    return { userProblem: `Secret ${name} of spec.auth needs the keys username and password` };
  // A new cluster's Job has to set the password. Existing data may have a longer one from etcd.
  const isToBeSet = cluster.spec.auth?.enabled === true && !hasOwnData(lifeOf(cluster));
  const userProblem = isToBeSet ? longPasswordProblem(name, user) : undefined;
  return userProblem === undefined ? { user } : { userProblem };
}

export function longPasswordProblem(secret: string, { password }: MemberUser): Message | undefined {
  if (Buffer.byteLength(password) <= passwordBytesMax) return undefined;
  return explainStop(
    `the password in Secret ${secret} is too long`,
    `shorten it to ${passwordBytesMax} bytes`,
  );
}

/**
 * The EtcdUsers that log in by certificate. They would be locked out if the spec turns client TLS
 * off, or changes it to mode Secret, in which the operator issues no certificates. Nothing is read
 * unless the spec does that. Throws KubeError.
 */
export async function observeCertificateUsers(
  cluster: EtcdCluster,
  context: ObserveContext,
): Promise<CertificateUser[]> {
  const asked = certificateSourceInSpec(cluster, "client")?.mode;
  const isLeaving =
    hasTls(cluster, "client") && asked !== certificateSource(cluster, "client").mode;
  if (!isLeaving || (asked !== "Disabled" && asked !== "Secret")) return [];
  return (await listUsers(cluster, context))
    .filter((user) => authenticationOf(user) !== "Password")
    .map((user) => ({
      name: user.metadata.name,
      isIssued: authenticationOf(user) === "Certificate",
    }));
}

/** Empty unless a seed is being validated. */
export async function observeSeedAccess(
  observed: Pick<Observed, "cluster" | "tls" | "members" | "denied">,
  endpoints: ReadonlyMap<string, string>,
  context: ObserveContext,
): Promise<Pick<Observed, "seedAccess" | "seedDenied">> {
  const transition = observed.cluster.status?.transition;
  const endpoint = transition?.phase === "Validating" ? endpoints.get(transition.seed) : undefined;
  if (endpoint === undefined) return {};
  let found: SeedAccess;
  try {
    found = await context.etcd.seedAccess(endpoint, wantedAccess(observed), context.signal);
  } catch (error) {
    context.signal.throwIfAborted();
    // The seed's probe already reports other failures. It would miss a denial, because it does not
    // need the role root.
    return error instanceof AccessDenied ? { seedDenied: error.message } : {};
  }
  const known = new Set((await listUsers(observed.cluster, context)).map(nameInCluster));
  return { seedAccess: { ...found, others: found.others.filter((name) => !known.has(name)) } };
}

async function listUsers(
  { metadata: { namespace, name } }: EtcdCluster,
  { reader, signal }: ObserveContext,
): Promise<EtcdUser[]> {
  try {
    const { items } = await reader.list<EtcdUser>(resources.etcdUsers, { namespace, signal });
    return items.filter((user) => user.spec.clusterRef.name === name);
  } catch (error) {
    // Without the CRD or the right to list EtcdUsers, the operator manages none.
    if (error instanceof KubeError && [403, 404].includes(error.status)) return [];
    throw error;
  }
}
