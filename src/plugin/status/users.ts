/** `kubectl quoin users`: a cluster's authentication, users, roles and clients. */
import { quoted } from "../../lib/text/quoted.ts";
import { isNotFound, type Resource } from "../../operator/runtime/index.ts";
import {
  authenticationOf,
  type EtcdCluster,
  type EtcdRole,
  type EtcdUser,
  type KeyPermission,
  nameInCluster,
  readyOrReconcilingCondition,
  resources,
} from "../../operator/types/index.ts";
import { readCluster, readReferring } from "../cluster-objects.ts";
import type { CommandLine } from "../commands/line.ts";
import { withReminder } from "../commands/printed.ts";
import { type CommandContext, Refusal } from "../context.ts";
import { age, hanging, indent, jsonLine, table } from "./table.ts";

/** Reads only Kubernetes objects, so it needs no access to Secrets or members. */
export async function users(line: CommandLine, context: CommandContext): Promise<number> {
  const cluster = await readCluster(line.cluster, context, context.signal);
  const list = async <T extends EtcdUser | EtcdRole>(resource: Resource): Promise<T[]> => {
    try {
      return await readReferring<T>(resource, line.cluster, context, context.signal);
    } catch (error) {
      if (!isNotFound(error)) throw error;
      throw new Refusal(`upgrade the operator: the definition of ${resource.kind} is missing`);
    }
  };
  const etcdUsers = await list<EtcdUser>(resources.etcdUsers);
  const roles = await list<EtcdRole>(resources.etcdRoles);
  if (line.flags.output === "json") context.stdout(jsonLine(documentOf(cluster, etcdUsers, roles)));
  else
    context.stdout(
      withReminder(describeUsers(cluster, etcdUsers, roles, context.clock.wallMs()), context),
    );
  return 0;
}

/** docs/plugin.md promises these fields. */
function documentOf(
  cluster: EtcdCluster,
  etcdUsers: readonly EtcdUser[],
  roles: readonly EtcdRole[],
): object {
  const { auth = {} } = cluster.status ?? {};
  const {
    enabled,
    reason,
    message,
    clients = [],
    clientsWithoutUser = [],
    usersWithoutResource = [],
  } = auth;
  const basics = (object: EtcdUser | EtcdRole): object => ({
    name: nameInCluster(object),
    resource: object.metadata.name,
    state: readiness(object),
    problem: problemOf(object),
  });
  return {
    namespace: cluster.metadata.namespace,
    name: cluster.metadata.name,
    authentication: { enabled, wanted: cluster.spec.auth?.enabled, reason, message },
    users: etcdUsers.map((user) => ({
      ...basics(user),
      type: authenticationOf(user),
      roles: user.spec.roles ?? [],
      secret: user.status?.secretName,
    })),
    usersWithoutResource,
    roles: roles.map((role) => ({ ...basics(role), permissions: role.spec.permissions ?? [] })),
    clients,
    clientsWithoutUser,
  };
}

function problemOf(resource: EtcdUser | EtcdRole): string | undefined {
  const summary = readyOrReconcilingCondition(resource);
  return summary?.status === "False" ? summary.message : undefined;
}

export function describeUsers(
  cluster: EtcdCluster,
  etcdUsers: readonly EtcdUser[],
  roles: readonly EtcdRole[],
  nowMs: number,
): string {
  const { enabled, reason, message, clientsSince } = cluster.status?.auth ?? {};
  const state = enabled === undefined ? "not known" : enabled ? "enabled" : "disabled";
  const wanted = cluster.spec.auth?.enabled;
  const asked = wanted === undefined ? "not set" : String(wanted);
  const userRows = etcdUsers.map((user) => [
    shown(nameInCluster(user)),
    authenticationOf(user),
    user.spec.roles?.map(shown).join(", "),
    user.status?.secretName,
    readiness(user),
  ]);
  const others = (cluster.status?.auth?.usersWithoutResource ?? []).map((name) => [
    shown(name),
    undefined,
    undefined,
    undefined,
    "no EtcdUser",
  ]);
  const roleRows = roles.map((role) => [
    shown(nameInCluster(role)),
    role.spec.permissions?.map(permissionText).join(", "),
    readiness(role),
  ]);
  const problems = [...etcdUsers, ...roles].flatMap((object) => {
    const problem = problemOf(object);
    return problem === undefined
      ? []
      : [`${object.kind} ${object.metadata.name}: ${hanging(problem, 2)}\n`];
  });
  const since = clientsSince === undefined ? "" : ` (recorded for ${age(clientsSince, nowMs)})`;
  return [
    `Authentication is ${state} (spec.auth.enabled is ${asked})\n`,
    message === undefined ? "" : indent(`${reason}: ${hanging(message, 2)}\n`),
    section("Users", ["NAME", "TYPE", "ROLES", "SECRET", "STATE"], [...userRows, ...others]),
    section("Roles", ["NAME", "PERMISSIONS", "STATE"], roleRows),
    section(
      `Certificate names of the last 24 hours${since}`,
      ["NAME", "LAST SEEN", "USER"],
      clientRows(cluster, etcdUsers),
    ),
    problems.length === 0 ? "" : `\nProblems\n${indent(problems.join(""))}`,
  ].join("");
}

type Row = readonly (string | undefined)[];

const section = (title: string, head: readonly string[], rows: readonly Row[]): string =>
  `\n${title}\n${indent(rows.length === 0 ? "none\n" : table(head, rows))}`;

/**
 * One row for each certificate name. In the column USER, "missing" means that etcd has no such
 * user, so authentication would lock the client out. "no EtcdUser" means that no resource manages
 * that name.
 */
function clientRows({ spec, status }: EtcdCluster, etcdUsers: readonly EtcdUser[]): Row[] {
  const { clients = [], clientsWithoutUser = [] } = status?.auth ?? {};
  const userOf = (name: string): string => {
    const user = etcdUsers.find((it) => nameInCluster(it) === name);
    if (clientsWithoutUser.includes(name)) return "missing";
    if (user !== undefined) return `EtcdUser ${user.metadata.name}`;
    return spec.auth?.ignoredClients?.includes(name) ? "ignored" : "no EtcdUser";
  };
  return clients.map(({ name, lastSeen, gateway }) => [
    shown(name) + (gateway ? " (JSON gateway)" : ""),
    lastSeen,
    name === "root" ? "the operator" : userOf(name),
  ]);
}

function readiness(resource: EtcdUser | EtcdRole): string {
  const summary = readyOrReconcilingCondition(resource);
  if (summary?.observedGeneration !== resource.metadata.generation) return "Pending";
  return summary?.status === "True" ? "Ready" : (summary?.reason ?? "Pending");
}

function permissionText({ access, key, prefix, range }: KeyPermission): string {
  if (prefix !== undefined) return `${access} prefix ${shown(prefix)}`;
  if (range === undefined) return `${access} key ${shown(key ?? "")}`;
  return `${access} from ${shown(range.from)}${range.to ? ` to ${shown(range.to)}` : ""}`;
}

/** Quotes text that is empty or has spaces, commas or characters that a terminal would act on. */
const shown = (text: string): string => (/^[^\s,"\p{C}]+$/u.test(text) ? text : quoted(text));
