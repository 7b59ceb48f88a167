/** The result of parsing the flags. */
import type { UrlsMap } from "../../core/membership/index.ts";
import type { Fields, LogLevel } from "../../ports/index.ts";
import type { RegistryConfig, SrvConfig } from "./discovery.ts";
import type { FlagOptions } from "./flag-table.ts";
import type { TlsConfig } from "./tls.ts";

/** The checked configuration: one field for each row of flag-table.ts, and the combined options. */
export interface ServerConfig extends Omit<FlagOptions, keyof CombinedOptions>, CombinedOptions {}

/** Options that are computed from several flags. */
interface CombinedOptions {
  /** Never empty: the default is `<name>.etcd`. */
  readonly dataDir: string;
  /** Undefined if no flag asks for TLS. */
  readonly clientTls: TlsConfig | undefined;
  readonly peerTls: TlsConfig | undefined;
  /** Before discovery has run, this holds only this member (registry) or is empty (DNS). */
  readonly initialCluster: UrlsMap;
  /** Why --initial-cluster does not parse. `verifyBootstrap` and `verifyJoin` report it. */
  readonly initialClusterProblem: string | undefined;
  /** With a registry, this is --discovery-token, as in etcd. */
  readonly initialClusterToken: string;
  /** Undefined without --discovery-endpoints. */
  readonly registry: RegistryConfig | undefined;
  /** Undefined without --discovery-srv. */
  readonly srv: SrvConfig | undefined;
  /** electionMs / heartbeatMs, rounded down. */
  readonly electionTicks: number;
  readonly autoCompaction: AutoCompaction;
  readonly log: LogConfig;
}

/** --auto-compaction-mode and -retention. */
export type AutoCompaction =
  | { readonly mode: "off" }
  | { readonly mode: "periodic"; readonly retentionMs: number }
  | { readonly mode: "revision"; readonly revisions: number };

interface LogConfig extends Omit<FlagOptions["log"], "level" | "format"> {
  readonly level: LogLevel;
  readonly format: "json" | "console";
  /** Undefined without --enable-log-rotation. */
  readonly rotation: LogRotationConfig | undefined;
}

/** 0 for `maxAgeMs` or `maxBackups` means no limit. */
export interface LogRotationConfig {
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  readonly maxBackups: number;
  readonly localTime: boolean;
  readonly compress: boolean;
}

/** A line for the log, in etcd's words. */
export interface ConfigLogLine {
  readonly level: LogLevel;
  readonly msg: string;
  readonly fields: Fields;
}

/** Either a configuration to start with, or the output, log lines and code to exit with. */
export type ParsedConfig =
  | {
      readonly kind: "config";
      readonly config: ServerConfig;
      readonly log: readonly ConfigLogLine[];
    }
  | {
      readonly kind: "exit";
      readonly code: 0 | 1 | 2;
      readonly stdout: string;
      readonly stderr: string;
      readonly log: readonly ConfigLogLine[];
    };
