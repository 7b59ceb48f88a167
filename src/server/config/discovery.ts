/** Interprets the discovery flags. Source: etcd embed.Config DiscoveryCfg and DNSCluster. */
import type { FlagOptions } from "./flag-table.ts";

/** The discovery cluster. `endpoints` and `token` are never empty. */
export interface RegistryConfig extends Omit<FlagOptions["registry"], "user" | "password"> {
  /** Undefined unless both name and password are given, as in etcd. */
  readonly user: { readonly name: string; readonly password: string } | undefined;
}

export type SrvConfig = FlagOptions["srv"];

/** With discovery, --initial-cluster has no default (etcdmain/config.go configFromCmdLine). */
export const isDiscovered = (options: FlagOptions): boolean =>
  options.registry.endpoints.length > 0 ||
  options.srv.domain !== "" ||
  options.srv.serviceName !== "";

/** Undefined when no registry is named. */
export function registryConfig(options: FlagOptions): RegistryConfig | undefined {
  const { user, password, ...rest } = options.registry;
  return rest.endpoints.length === 0 ? undefined : { ...rest, user: userOf(user, password) };
}

/** Accepts `name:password`, as etcd's help promises. etcd itself reads that as just a name. */
function userOf(user: string, password: string): RegistryConfig["user"] {
  if (user === "") return undefined;
  if (password !== "") return { name: user, password };
  const colon = user.indexOf(":");
  if (colon <= 0 || colon === user.length - 1) return undefined;
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}
