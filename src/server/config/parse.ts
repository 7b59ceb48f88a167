/** Turns the command line, the environment or a configuration file into a ServerConfig. */
import { parseInitialCluster } from "../../core/membership/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { quoinVersion } from "../../lib/version.ts";
import type { LogLevel } from "../../ports/index.ts";
import { type BuildInfo, flagsText, unknownBuild, usageText, versionText } from "./about.ts";
import { advertiseMissing, checkFlags } from "./check.ts";
import { type Environment, readCommandLine, readEnvironment, variableOf } from "./command-line.ts";
import { readConfigFile } from "./config-file.ts";
import { isDiscovered, registryConfig } from "./discovery.ts";
import { featureGates, gatesWithoutEffect } from "./feature-gates.ts";
import { type FlagOptions, flags, renamedFlags } from "./flag-table.ts";
import { FlagValues } from "./flag-values.ts";
import { logRotation } from "./log-rotation.ts";
import { clientTlsConfig, peerTlsConfig } from "./tls.ts";
import type {
  AutoCompaction,
  ConfigLogLine,
  LogRotationConfig,
  ParsedConfig,
  ServerConfig,
} from "./types.ts";
import { checkedDuration, fail, ok, type Parsed } from "./values.ts";

/**
 * `argv` excludes the program's name. Order, texts and exit codes are etcd's: 2 for a parse error,
 * 1 for a rejected configuration, 0 for -h and --version.
 */
export function parseServerConfig(
  argv: readonly string[],
  env: Environment,
  build: BuildInfo = unknownBuild,
  readFile: (path: string) => string = noFile,
): ParsedConfig {
  let values = new FlagValues();
  const line = readCommandLine(argv, values);
  if (line.kind === "bad") return exit(2, { stderr: `${line.message}\n${usageText}` });
  if (line.kind === "help") return exit(0, { stdout: `${flagsText()}\n`, stderr: usageText });
  const log: ConfigLogLine[] = [];
  if (line.rest.length > 0) {
    return refuse(log, `${goQuote(line.rest[0] as string)} is not a valid flag`);
  }
  const { printVersion, configFile } = values.options();
  if (printVersion) return exit(0, { stdout: versionText(build) });

  const path = configFile || env["ETCD_CONFIG_FILE"] || "";
  if (path !== "") {
    // The file replaces all other flags.
    values = new FlagValues();
    const problem = fromFile(path, readFile, values, log);
    if (problem !== undefined) return refuse(log, problem);
    const msg =
      "loaded server configuration, other configuration command line flags and environment variables will be ignored if provided";
    log.push({ level: "info", msg, fields: { path } });
  } else {
    const fromEnv = readEnvironment(env, values);
    log.push(...fromEnv.log);
    if (fromEnv.isFatal) return exit(1, { log });
    if (fromEnv.error !== undefined) return refuse(log, fromEnv.error);
  }
  log.push(...carryOver(values));
  const options = values.options();
  const level = logLevel(options.log.level);
  if (level === undefined) {
    // etcd panics here, which also exits with 2.
    const stderr = `unrecognized level: ${goQuote(options.log.level)}\n`;
    return exit(2, { stderr, log });
  }
  const problem = checkFlags(values, log) ?? checkSupport(values, env) ?? checkOwn(options);
  if (problem !== undefined) return refuse(log, problem);
  const rotation = logRotation(options);
  if (!rotation.ok) return refuse(log, rotation.error);
  const compaction = autoCompaction(options);
  if (!compaction.ok) return failStart(log, compaction.error);
  log.push(...warnings(values));
  return {
    kind: "config",
    config: buildConfig(values, level, compaction.value, rotation.value),
    log,
  };
}

const noFile = (path: string): string => {
  throw new Error(`open ${path}: no file reader was given`);
};

/** Reads the configuration file. Returns the first problem, or undefined. */
function fromFile(
  path: string,
  readFile: (path: string) => string,
  values: FlagValues,
  log: ConfigLogLine[],
): string | undefined {
  let text: string;
  try {
    text = readFile(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === "ENOENT" ? `open ${path}: no such file or directory` : `${path}: ${message}`;
  }
  const problem = readConfigFile(text, values, log);
  return problem === undefined ? undefined : `${path}: ${problem}`;
}

interface ExitOutput {
  readonly stdout?: string;
  readonly stderr?: string;
  readonly log?: readonly ConfigLogLine[];
}

function exit(code: 0 | 1 | 2, { stdout = "", stderr = "", log = [] }: ExitOutput): ParsedConfig {
  return { kind: "exit", code, stdout, stderr, log };
}

function refuse(log: ConfigLogLine[], error: string): ParsedConfig {
  log.push({ level: "warn", msg: "failed to verify flags", fields: { error } });
  if (error === advertiseMissing) {
    log.push({ level: "warn", msg: "advertise client URLs are not set", fields: { error } });
  }
  return exit(1, { log });
}

/** Reports an error that etcd finds only after validation, in etcd's wording. */
function failStart(log: ConfigLogLine[], error: string): ParsedConfig {
  log.push({ level: "fatal", msg: "discovery failed", fields: { error } });
  return exit(1, { log });
}

/** Moves the values of etcd 3.5's and 3.6's flags to their successors, with a warning for each. */
function carryOver(values: FlagValues): ConfigLogLine[] {
  return renamedFlags
    .filter((spec) => values.isSet(spec))
    .map((spec) => ({
      level: "warn",
      msg: values.carryOver(spec)
        ? "flag has a new name; its value is used"
        : "flag has a new name, which is set too; its value is ignored",
      fields: { flag: `--${spec.name}`, use: spec.help },
    }));
}

/** Returns an error for the first unsupported flag that differs from its default. */
function checkSupport(values: FlagValues, env: Environment): string | undefined {
  for (const spec of Object.values(flags.unsupported)) {
    if (!values.isChanged(spec)) continue;
    const key = variableOf(spec.name);
    const action = env[key] === undefined ? `remove --${spec.name}` : `unset ${key}`;
    return `${action}: Quoin ${quoinVersion} does not support it. ${spec.help}`;
  }
  return undefined;
}

function checkOwn(options: FlagOptions): string | undefined {
  const { clusterIdHex: id, clientThreads } = options;
  if (!/^(auto|\d|1[0-6])$/.test(clientThreads)) {
    return `--quoin-client-threads must be auto or a number from 0 to 16, not ${goQuote(clientThreads)}`;
  }
  if (id === undefined || /^[0-9a-f]{1,16}$/.test(id)) return undefined;
  return `--quoin-cluster-id must be at most 16 lowercase hexadecimal digits, not ${goQuote(id)}`;
}

function warnings(values: FlagValues): ConfigLogLine[] {
  const lines: ConfigLogLine[] = [];
  for (const spec of Object.values(flags.ignored)) {
    if (!values.isChanged(spec)) continue;
    const fields = { flag: `--${spec.name}`, reason: spec.help };
    lines.push({ level: "warn", msg: "flag has no effect in Quoin", fields });
  }
  for (const spec of values.options().tracing.enabled ? [] : Object.values(flags.tracing)) {
    if (!values.isChanged(spec)) continue;
    const msg = "flag has no effect without --enable-distributed-tracing";
    lines.push({ level: "warn", msg, fields: { flag: `--${spec.name}` } });
  }
  for (const [gate, on] of values.options().featureGates) {
    const reason = gatesWithoutEffect.get(gate);
    if (on === featureGates.get(gate) || reason === undefined) continue;
    const fields = { gate, reason };
    lines.push({ level: "warn", msg: "feature gate has no effect in Quoin", fields });
  }
  if (values.isSet(flags.maxSnapshots)) {
    const msg = "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.";
    lines.push({ level: "warn", msg, fields: {} });
  }
  return lines;
}

/** Parses zap's level names. The panic levels map to fatal. */
function logLevel(text: string): LogLevel | undefined {
  switch (text.toLowerCase()) {
    case "debug":
      return "debug";
    case "":
    case "info":
      return "info";
    case "warn":
    case "warning":
      return "warn";
    case "error":
      return "error";
    case "dpanic":
    case "panic":
    case "fatal":
      return "fatal";
    default:
      return undefined;
  }
}

/** embed.parseCompactionRetention: a plain number is hours or revisions, else a duration. */
function autoCompaction(options: FlagOptions): Parsed<AutoCompaction> {
  const revisions = options.autoCompactionMode === "revision";
  const text = options.autoCompactionRetention || "0";
  const hourMs = 3_600_000;
  if (/^\+?\d{1,15}$/.test(text)) {
    const n = Number(text);
    if (n === 0) return ok({ mode: "off" });
    return ok(
      revisions
        ? { mode: "revision", revisions: n }
        : { mode: "periodic", retentionMs: n * hourMs },
    );
  }
  const duration = checkedDuration(text);
  if (!duration.ok) return fail(`error parsing CompactionRetention: ${duration.error}`);
  if (duration.value <= 0) return ok({ mode: "off" });
  // etcd reads a duration's nanoseconds as a number of revisions.
  if (revisions) return ok({ mode: "revision", revisions: Math.round(duration.value * 1e6) });
  return ok({ mode: "periodic", retentionMs: duration.value });
}

/**
 * The effective --initial-cluster. If only --name is given, or a registry is used, it lists just
 * this member. With DNS discovery it is empty.
 */
function initialClusterText(options: FlagOptions, values: FlagValues): string {
  const text = options.initialCluster;
  const name = options.name;
  const byDefault = flags.initialCluster.initial;
  const isSelf = name !== "default" && text === byDefault;
  if (isDiscovered(options) && options.registry.endpoints.length === 0) {
    return values.isSet(flags.initialCluster) ? text : "";
  }
  if (!isDiscovered(options) && !isSelf) return text;
  const own = name === "" && !isDiscovered(options) ? "default" : name;
  return options.initialAdvertisePeerUrls.map((u) => `${own}=${u.text}`).join(",");
}

function buildConfig(
  values: FlagValues,
  level: LogLevel,
  compaction: AutoCompaction,
  rotation: LogRotationConfig | undefined,
): ServerConfig {
  const options = values.options();
  const initial = parseInitialCluster(initialClusterText(options, values));
  const registry = registryConfig(options);
  return {
    ...options,
    dataDir: options.dataDir || `${options.name}.etcd`,
    clientTls: clientTlsConfig(options),
    peerTls: peerTlsConfig(options),
    initialCluster: initial.ok ? initial.value : new Map(),
    initialClusterProblem: initial.ok ? undefined : initial.error,
    initialClusterToken: registry?.token ?? options.initialClusterToken,
    registry,
    srv: options.srv.domain === "" ? undefined : options.srv,
    electionTicks: Math.trunc(options.electionMs / options.heartbeatMs),
    autoCompaction: compaction,
    log: { ...options.log, level, format: options.log.format as "json" | "console", rotation },
  };
}
