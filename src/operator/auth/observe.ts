/**
 * Reads a cluster's EtcdUsers and EtcdRoles, their Secrets, and what the members have stored.
 *
 * The operator also fetches /quoin/auth from each voter over HTTP. That `AuthPage` has the auth
 * revision and the certificate names of recent clients, and costs no log entry.
 */

import { randomBytes } from "node:crypto";
import { RpcError } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import { passwordBytesMax } from "../../lib/secrets/password-limit.ts";
import { componentSave, labelBackupOf } from "../backup/objects/names.ts";
import {
  authoritySecretName,
  clientSecretName,
  hasAllFields,
  hasTls,
  labelComponent,
  labelMember,
  labelToken,
  memberHost,
  memberSecretName,
  operatorSecretName,
  podSelector,
  secondTrustedSource,
  selectorText,
  tlsOf,
  trustSecretName,
} from "../cluster/objects/index.ts";
import {
  defaultEndpoint,
  jobEnd,
  type ObserveContext,
  observeUser,
  textOf,
} from "../cluster/observe/index.ts";
import {
  AccessDenied,
  type AuthAdmin,
  type AuthSession,
  type LoginResult,
  type MemberAddress,
  type MemberUser,
  type StoredAuth,
} from "../etcd/index.ts";
import {
  isNotFound,
  isOverridden,
  KubeError,
  type KubeReader,
  orUndefined,
  type Resource,
} from "../runtime/index.ts";
import {
  type CronJob,
  conditionOf,
  type EtcdCluster,
  type EtcdRole,
  type EtcdUser,
  explainStop,
  isClosed,
  isHibernatedOrWaking,
  type Job,
  type KubeObject,
  lifeOf,
  nameInCluster,
  type Pod,
  resources,
  type Secret,
  type V1JobSpec,
  withCause,
} from "../types/index.ts";
import type { AuthMemory } from "./memory.ts";
import {
  buildUserCertificate,
  lastLogin,
  lastLoginName,
  passwordOf,
  passwordSource,
  userCertificateName,
  userSecretName,
} from "./objects.ts";
import { claimNames, operatorUserNames } from "./plan/claims.ts";
import { managesAuth } from "./plan/plan.ts";
import type { ObservedAuth } from "./plan/types.ts";
import { certificateIn } from "./plan/user-secret.ts";

/**
 * The most passwords that one reconcile tries, because each login costs a member a bcrypt check.
 * The remaining users follow in the next reconcile.
 */
const loginsMax = 8;
const readsAtOnce = 16;

interface AuthContext extends ObserveContext {
  readonly auth: AuthAdmin;
  readonly memory: AuthMemory;
  /** Closes the connections when the reconcile ends. */
  readonly stack: DisposableStack;
}

export interface AuthObservation {
  readonly observed: ObservedAuth;
  /** The connection that read `stored`. Absent if that came from memory. */
  readonly session?: AuthSession;
}

type Listed = Pick<ObservedAuth, "users" | "roles" | "listProblem">;

/** The users and roles that name this cluster. */
export async function listResources(
  reader: KubeReader,
  namespace: string | undefined,
  name: string,
  signal: AbortSignal,
): Promise<Listed> {
  const list = async <T extends EtcdUser | EtcdRole>(resource: Resource): Promise<T[]> => {
    const { items } = await reader.list<T>(resource, { namespace, signal });
    return items.filter((it) => it.spec.clusterRef.name === name && !it.metadata.deletionTimestamp);
  };
  try {
    const [users, roles] = await Promise.all([
      list<EtcdUser>(resources.etcdUsers),
      list<EtcdRole>(resources.etcdRoles),
    ]);
    return { users, roles };
  } catch (error) {
    if (!isNotFound(error) && !isForbidden(error)) throw error;
    const message = explainStop(
      withCause("the operator cannot list EtcdUsers and EtcdRoles", messageOf(error)),
      "apply this operator's install.yaml, or helm upgrade",
    );
    return { users: [], roles: [], listProblem: { reason: "DefinitionOutdated", message } };
  }
}

const isForbidden = (error: unknown): boolean => error instanceof KubeError && error.status === 403;

/** Undefined if there is nothing to manage and no certificate names to record. */
export async function observeAuth(
  cluster: EtcdCluster,
  context: AuthContext,
): Promise<AuthObservation | undefined> {
  const { namespace, name } = cluster.metadata;
  const listed = await listResources(context.reader, namespace, name, context.signal);
  const managed = managesAuth({ cluster, ...listed });
  if (!managed && !hasTls(cluster, "client") && cluster.status?.auth === undefined)
    return undefined;
  const files = await readSecrets(cluster, listed.users, context);
  const own = files.secrets.get(operatorSecretName(cluster));
  const certificateName = hasTls(cluster, "client") ? certificateIn(own)?.commonName : undefined;
  const addresses = await voterAddresses(cluster, files.secrets, context);
  const authPages = await Promise.all(
    [...addresses].map(
      async ([member, at]) =>
        [member, at && (await context.auth.page(at, context.signal))] as const,
    ),
  );
  const base: ObservedAuth = {
    cluster,
    ...listed,
    ...files,
    authPages: new Map(authPages),
    confinement: context.confinement,
    nowMs: context.clock.wallMs(),
    passwordSeed: randomBytes(32).toString("hex"),
    operator: {
      ...(managed ? await observeUser(cluster, context) : {}),
      ...(certificateName === undefined ? {} : { certificateName }),
    },
    logins: new Map(),
    backupsWithoutLogin: [],
  };
  const member = [...addresses.values()].find((address) => address !== undefined);
  // Without a quorum, a read would only hold a worker until it times out. A cluster that is closed
  // for a handover to its standby accepts no change.
  const isDown =
    conditionOf(cluster, "Available")?.reason === "QuorumLost" ||
    isHibernatedOrWaking(cluster) ||
    isClosed(cluster);
  if (!managed || member === undefined || isDown) return { observed: base };
  return observeMembers(base, member, context);
}

async function observeMembers(
  base: ObservedAuth,
  member: MemberAddress,
  context: AuthContext,
): Promise<AuthObservation> {
  try {
    const { stored, session } = await readStored(base, member, context);
    const logins = await tryPasswords(base, stored, member, context);
    const backupsWithoutLogin = stored.enabled ? [] : await findBackups(base.cluster, context);
    const observed = { ...base, stored, logins, backupsWithoutLogin };
    return { observed, ...(session ? { session } : {}) };
  } catch (error) {
    context.signal.throwIfAborted();
    if (error instanceof AccessDenied) return { observed: { ...base, denied: error.message } };
    if (error instanceof RpcError) return { observed: base };
    throw error;
  }
}

async function readSecrets(cluster: EtcdCluster, users: readonly EtcdUser[], context: AuthContext) {
  const mode = tlsOf(cluster).client;
  const accepted = [...claimNames(users, []).accepted.values()];
  const certificateNames = mode === "CertManager" ? accepted.map(userCertificateName) : [];
  const signing = [
    authoritySecretName(cluster.metadata.name, "client"),
    memberSecretName(cluster, "client"),
  ];
  const names = [
    ...(hasTls(cluster, "client") ? [operatorSecretName(cluster)] : []),
    ...(secondTrustedSource(cluster, "client") ? [trustSecretName(cluster, "operator")] : []),
    ...(mode !== "Disabled" && users.length > 0 ? [clientSecretName(cluster.metadata.name)] : []),
    ...(mode === "Operator" && users.length > 0 ? signing : []),
    ...(cluster.spec.auth?.enabled === undefined ? [] : [lastLoginName(cluster)]),
    ...accepted.flatMap((user) => [userSecretName(user), passwordSource(user)?.name ?? []].flat()),
    ...certificateNames,
  ];
  try {
    const secrets = await getAll<Secret>(resources.secrets, names, cluster, context);
    const certificates = await getAll(resources.certificates, certificateNames, cluster, context);
    const overridden = await findOverridden(cluster, accepted, certificates, context);
    return { secrets, certificates, overridden, mayReadSecrets: true };
  } catch (error) {
    if (!isForbidden(error)) throw error;
    return { secrets: new Map<string, Secret>(), certificates: new Map(), mayReadSecrets: false };
  }
}

/**
 * Names the users' Certificates that differ from the wanted ones only because admission changes
 * them. Applying those again would have no effect.
 */
async function findOverridden(
  cluster: EtcdCluster,
  users: readonly EtcdUser[],
  certificates: ReadonlyMap<string, KubeObject>,
  { api, signal }: AuthContext,
): Promise<string[]> {
  const names: string[] = [];
  for (const user of users) {
    const name = userCertificateName(user);
    if (!certificates.has(name)) continue;
    const wanted = buildUserCertificate(cluster, user);
    if (hasAllFields(certificates.get(name), wanted)) continue;
    if (await isOverridden(api, resources.certificates, wanted, signal)) names.push(name);
  }
  return names;
}

async function getAll<T extends KubeObject>(
  resource: Resource,
  names: readonly string[],
  { metadata: { namespace } }: EtcdCluster,
  context: AuthContext,
): Promise<Map<string, T>> {
  const found = new Map<string, T>();
  const remaining = [...new Set(names)];
  while (remaining.length > 0) {
    const get = (name: string) =>
      orUndefined(context.api.get<T>(resource, namespace, name, context.signal));
    for (const object of await Promise.all(remaining.splice(0, readsAtOnce).map(get))) {
      if (object !== undefined) found.set(object.metadata.name, object);
    }
  }
  return found;
}

/** The leader comes first, then the healthy members. A voter without a running pod has no address. */
async function voterAddresses(
  cluster: EtcdCluster,
  secrets: ReadonlyMap<string, Secret>,
  context: AuthContext,
): Promise<Map<string, MemberAddress | undefined>> {
  const own = secrets.get(operatorSecretName(cluster));
  // While the issuer changes, a member may present a certificate of either one.
  const ca = textOf(secrets.get(trustSecretName(cluster, "operator")) ?? own, "ca.crt");
  const life = lifeOf(cluster);
  if (life.kind !== "Formed") return new Map();
  const { members = [] } = cluster.status ?? {};
  const labelSelector = selectorText({ ...podSelector(cluster), [labelToken]: life.token });
  const options = { namespace: cluster.metadata.namespace, labelSelector, signal: context.signal };
  const { items } = await context.reader.list<Pod>(resources.pods, options);
  const isSecure = hasTls(cluster, "client");
  const address = (member: string): MemberAddress | undefined => {
    const pod = items.find(({ metadata }) => metadata.labels?.[labelMember] === member);
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return undefined;
    const endpoint = (context.endpointOf ?? defaultEndpoint)(pod, isSecure ? "https" : "http");
    if (endpoint === undefined) return undefined;
    if (!isSecure) return { endpoint, tls: undefined };
    if (certificateIn(own) === undefined) return undefined;
    const cert = textOf(own, "tls.crt");
    const key = textOf(own, "tls.key");
    return { endpoint, tls: { ca, cert, key, serverName: memberHost(cluster, member) } };
  };
  const rank = (voter: (typeof members)[number]): number =>
    voter.sick ? -1 : Number(voter.leader) + Number(voter.healthy);
  const voters = members.filter((it) => !it.learner).sort((a, b) => rank(b) - rank(a));
  return new Map(voters.map(({ name }) => [name, address(name)]));
}

/**
 * Reads the users and roles from a member. The operator logs in as the user of spec.auth first,
 * then with its last accepted login, then with its certificate alone. If every member that answers
 * still reports the auth revision of the cached read, this returns the cached read.
 */
async function readStored(
  observed: ObservedAuth,
  member: MemberAddress,
  context: AuthContext,
): Promise<{ stored: StoredAuth; session?: AuthSession }> {
  const { cluster, operator } = observed;
  const users = [...observed.users.map(nameInCluster), ...operatorUserNames(operator)];
  const wanted = { users, roles: observed.roles.map(nameInCluster) };
  const cacheKey = [cluster.status?.clusterToken, wanted, operator];
  const known = context.memory.recall(cacheKey);
  const authPages = [...observed.authPages.values()].filter((page) => page !== undefined);
  const isSame = authPages.every(
    (it) => it.revision === known?.revision && it.enabled === known.enabled,
  );
  if (known !== undefined && authPages.length > 0 && isSame) return { stored: known };
  const last = lastLogin(cluster, observed.secrets.get(lastLoginName(cluster)));
  let denial: unknown;
  for (const user of [...[operator.user, last].filter((it) => it !== undefined), undefined]) {
    const session = context.stack.use(context.auth.connect(member, user));
    try {
      const stored = await session.read(wanted, context.signal);
      context.memory.remember(cacheKey, stored);
      return { stored, session };
    } catch (error) {
      if (!(error instanceof AccessDenied)) throw error;
      denial ??= error;
    }
  }
  throw denial;
}

/** While authentication is off no login is possible, so an unknown password counts as refused. */
async function tryPasswords(
  observed: ObservedAuth,
  stored: StoredAuth,
  member: MemberAddress,
  context: AuthContext,
): Promise<Map<string, LoginResult>> {
  const { accepted } = claimNames(observed.users, operatorUserNames(observed.operator));
  const all: MemberUser[] = [
    ...(observed.operator.user && observed.cluster.spec.auth?.enabled === true
      ? [observed.operator.user]
      : []),
    ...[...accepted].map(([name, user]) => ({
      name,
      password: passwordOf(user, observed.secrets),
    })),
  ];
  const users = all.filter(({ name, password }) => password !== "" && stored.users.has(name));
  const names = users.map(({ name }) => name);
  context.memory.prunePasswords(observed.cluster.status?.clusterToken, stored.enabled, names);
  const session = context.stack.use(context.auth.connect(member, undefined));
  const logins = new Map<string, LoginResult>();
  let checks = 0;
  for (const user of users) {
    if (context.memory.isPasswordConfirmed(user, context.clock.nowMs()))
      logins.set(user.name, "accepted");
    else if (!stored.enabled) logins.set(user.name, "refused");
    else if (checks < loginsMax && Buffer.byteLength(user.password) <= passwordBytesMax) {
      const result = await session.tryLogin(user, context.signal);
      if (result === "accepted") context.memory.confirmPassword(user, context.clock.nowMs());
      if (result !== "noPassword") checks++;
      logins.set(user.name, result);
    }
  }
  return logins;
}

/**
 * Names the backup Jobs and CronJobs that could not log in with authentication on, because they
 * have neither a password nor a client certificate.
 */
async function findBackups(cluster: EtcdCluster, context: AuthContext): Promise<string[]> {
  if (cluster.spec.auth?.enabled !== true) return [];
  const { namespace, name } = cluster.metadata;
  const labelSelector = selectorText({ [labelBackupOf]: name, [labelComponent]: componentSave });
  const options = { namespace, labelSelector, signal: context.signal };
  const [jobs, cronJobs] = await Promise.all([
    context.reader.list<Job>(resources.jobs, options),
    context.reader.list<CronJob>(resources.cronJobs, options),
  ]);
  const isAnonymous = (spec: V1JobSpec | undefined): boolean =>
    !spec?.template.spec?.containers.some(
      ({ env = [], args = [] }) =>
        env.some((it) => it.name === "BACKUP_USER") || args.some((it) => it.startsWith("--cert=")),
    );
  return [
    ...cronJobs.items.filter((it) => isAnonymous(it.spec?.jobTemplate.spec)),
    ...jobs.items.filter((it) => jobEnd(it) === undefined && isAnonymous(it.spec)),
  ].map(({ kind, metadata }) => `${kind} ${metadata.name}`);
}
