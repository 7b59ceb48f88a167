/**
 * Parses and validates the server's flags as etcd does (server/embed/config.go,
 * etcdmain/config.go). The flags are defined in flag-table.ts. This folder does no I/O.
 *
 * `parseServerConfig` cannot know whether the member has data. If boot finds none, it calls
 * `verifyBootstrap` for a new cluster or `verifyJoin` for an existing one.
 */
export type { RegistryConfig, SrvConfig } from "./discovery.ts";
export { isBeta } from "./feature-gates.ts";
export { parseServerConfig } from "./parse.ts";
export type { TlsConfig } from "./tls.ts";
export type { ServerConfig } from "./types.ts";
export { verifyBootstrap, verifyJoin } from "./verify.ts";
