// Tries a member's certificates before a conversion, and for its check (src/trust/DESIGN.md#the-trial).

import { readFileSync } from "node:fs";
import { messageOf } from "../../lib/caught.ts";
import { readText } from "../../lib/text/text.ts";
import type { Logger } from "../../ports/index.ts";
import { parseServerConfig, type ServerConfig } from "../../server/config/index.ts";
import type { CertificateFindings } from "../../server/index.ts";
import { TlsContexts } from "../../tls/index.ts";
import { type MemberTls, usagesOf } from "./tls.ts";

export async function tryMemberTls(tls: MemberTls): Promise<CertificateFindings> {
  const differences: string[] = [];
  const notes: string[] = [];
  for (const side of ["client", "peer"] as const) {
    const trials = (await tls[side]?.tryFiles()) ?? [];
    if (trials.length === 0) {
      notes.push(
        `The ${side} port's certificates were not tried, because the flags give no certificate file or no https URL in --listen-${side}-urls.`,
      );
      continue;
    }
    notes.push(...(tls[side]?.lockouts() ?? []));
    for (const { path, usage, result } of trials) {
      const what = `${path} as a ${usage} of the ${side} port`;
      if (result.kind === "difference") {
        differences.push(`unlike etcd, Quoin fails a handshake with ${what}: ${result.cause}`);
      } else if (result.kind === "failed") {
        notes.push(`A handshake with ${what} fails, as it may under etcd: ${result.cause}.`);
      } else if (result.kind === "unknown-authority") {
        notes.push(`The chain of ${what} was not tried, because no CA of that port has signed it.`);
      }
    }
  }
  return { differences, notes };
}

interface CheckedConfig {
  readonly config: ServerConfig;
  /** What a start would log about the keys of the configuration file. */
  readonly notes: readonly string[];
}

/** Reads flags, variables and a configuration file as a start does. Throws if a start would exit. */
export function readServerConfig(argv: readonly string[], env: NodeJS.ProcessEnv): CheckedConfig {
  const parsed = parseServerConfig(argv, env, undefined, (path) => readText(readFileSync(path)));
  if (parsed.kind === "config") {
    const aboutKeys = parsed.log.filter(({ fields }) => "key" in fields);
    const notes = aboutKeys.map(
      ({ fields }) => `The file has ${fields["key"]}. ${fields["reason"]}`,
    );
    return { config: parsed.config, notes };
  }
  const last = parsed.log.at(-1);
  const [printed] = parsed.stderr.split("\n");
  const why = printed || (last && `${last.msg}: ${Object.values(last.fields).join(", ")}`);
  throw new Error(`a member would not start with the flags after --${why ? `: ${why}` : ""}`);
}

/** Unlike `openTls`, it makes no certificates for auto-TLS, and so writes nothing. */
export function readMemberTls(config: ServerConfig, logger: Logger): MemberTls {
  const read = (side: "client" | "peer"): TlsContexts | undefined => {
    const files = config[`${side}Tls`];
    const usages = usagesOf(config, side);
    // A start reads the peers' files even if no URL uses them.
    if (files?.certFile === undefined || (side === "client" && usages.length === 0))
      return undefined;
    try {
      return new TlsContexts({ files, usages, logger });
    } catch (cause) {
      // A start fails with etcd's text, which names no file.
      const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = files;
      const paths = [certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile].filter(
        Boolean,
      );
      const message = `cannot load the ${side} port's files (${paths.join(", ")}): ${messageOf(cause)}`;
      throw new Error(message, { cause });
    }
  };
  return { client: read("client"), peer: read("peer") };
}
