// Turns the gRPC proxy's flags into TLS for its clients, and TLS to the members.

import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { type Flags, UsageError } from "../cli/index.ts";
import { type Dialer, dialer } from "../client/dialer/index.ts";
import { parseEndpoint, type TlsOptions } from "../client/index.ts";
import { readTlsFiles } from "../ctl/program/index.ts";
import { checkTlsVersions, tlsVersionsOf } from "../lib/network/tls-versions.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import {
  FilePart,
  selfSignedFiles,
  TlsContexts,
  type TlsFiles,
  unknownSuite,
} from "../tls/index.ts";
import type { ProxyHost } from "./host.ts";

/** Undefined if clients connect without TLS. Throws Error if a flag or a file is unusable. */
export async function tlsForClients(
  flags: Flags,
  listenHost: string,
  { clock, logger }: ProxyHost,
): Promise<TlsContexts | undefined> {
  const path = (name: string): string | undefined => flags.string(name) || undefined;
  const protocol = protocolOf(flags);
  let pair = { certFile: path("cert-file"), keyFile: path("key-file") };
  if (flags.bool("auto-tls") && (pair.certFile ?? pair.keyFile) === undefined) {
    const folder = join(flags.string("data-dir"), "fixtures", "proxy");
    const validityYears = Number(flags.uint64("self-signed-cert-validity"));
    const hosts = [listenHost || "localhost"];
    pair = await selfSignedFiles({ folder, hosts, validityYears, clock, logger });
  }
  if (pair.certFile === undefined || pair.keyFile === undefined) {
    const given = ["cert-file", "key-file", "trusted-ca-file", "client-crl-file"].find(path);
    if (given === undefined) return undefined;
    throw new UsageError(`--${given} asks for TLS, so give both --cert-file and --key-file`);
  }
  const files: TlsFiles = {
    ...pair,
    ...protocol,
    trustedCaFile: path("trusted-ca-file"),
    crlFile: path("client-crl-file"),
    clientCertFile: undefined,
    clientKeyFile: undefined,
    clientCertAuth: false,
    allowedCns: [],
    allowedHostnames: [],
  };
  return new TlsContexts({ files, logger });
}

function protocolOf(flags: Flags): Pick<TlsFiles, "minVersion" | "maxVersion" | "cipherSuites"> {
  const cipherSuites = flags.strings("listen-cipher-suites");
  const given = {
    minVersion: flags.string("tls-min-version"),
    maxVersion: flags.string("tls-max-version"),
    cipherSuites,
  };
  const problem = checkTlsVersions(given);
  if (problem !== undefined) {
    throw new UsageError(`${problem}. Check --tls-min-version and --tls-max-version`);
  }
  const unknown = unknownSuite(cipherSuites);
  if (unknown !== undefined) {
    const advice = "Use Go's names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
    throw new UsageError(`--listen-cipher-suites has ${goQuote(unknown)}. ${advice}`);
  }
  return { ...tlsVersionsOf(given), cipherSuites };
}

export type DialMember = (endpoint: string, protocol: "h2" | "http/1.1") => Dialer;

/** Only a member list that keeps changing reaches this. */
const dialersMax = 256;

/**
 * Throws Error if a file is unusable. Changed files are loaded before the next connection, and the
 * last usable ones stay in use.
 */
export function memberDialer(flags: Flags, { logger }: ProxyHost): DialMember {
  let tls = readMemberTls(flags);
  const paths = ["cert", "key", "cacert"].flatMap((name) => flags.string(name) || []);
  const files = new FilePart(paths, () => readMemberTls(flags));
  // All clients share them, because each has a TLS context, which is slow to build and large.
  const dialers = new Map<string, Dialer>();
  const current: DialMember = (endpoint, protocol) => {
    const look = files.look();
    if (look.kind === "broken") {
      const fields = { error: look.reason };
      logger.warn("failed to load new TLS files; the former ones stay in use", fields);
    }
    if (look.kind === "changed") tls = look.value;
    if (look.kind === "changed" || dialers.size > dialersMax) dialers.clear();
    const key = `${protocol} ${endpoint}`;
    return dialers.getOrInsertComputed(key, () =>
      dialer(parseEndpoint(endpoint), tls, undefined, protocol),
    );
  };
  return (endpoint, protocol) => ({
    ...current(endpoint, protocol),
    connect: (done) => current(endpoint, protocol).connect(done),
  });
}

/** A member takes the common name as the user of each call without a token, so there must be none. */
function readMemberTls(flags: Flags): TlsOptions | undefined {
  const files = readTlsFiles(flags.string("cert"), flags.string("key"), flags.string("cacert"));
  const name = files.cert && new X509Certificate(files.cert).toLegacyObject().subject?.CN;
  if (name) {
    throw new UsageError(
      `--cert=${flags.string("cert")} has the common name ${goQuote(String(name))}, so every ` +
        "client without a password would act as that user. Use a certificate without one",
    );
  }
  const insecureSkipVerify = flags.bool("insecure-skip-tls-verify");
  return (files.cert ?? files.ca) || insecureSkipVerify
    ? { ...files, insecureSkipVerify }
    : undefined;
}
