// Turns the gRPC proxy's flags into TLS for its clients, and TLS to the members.

import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Flags, UsageError } from "../cli/index.ts";
import { type Dialer, dialer } from "../client/dialer/index.ts";
import { parseEndpoint, type TlsOptions } from "../client/index.ts";
import { readTlsFiles } from "../ctl/program/index.ts";
import { messageOf } from "../lib/caught.ts";
import { goQuote } from "../lib/go-quote.ts";
import { selfSignedFiles, TlsContexts, type TlsFiles, unknownSuite } from "../tls/index.ts";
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
  const version = (name: string): TlsFiles["maxVersion"] => {
    const text = flags.string(name);
    if (text === "") return undefined;
    if (text === "TLS1.2" || text === "TLS1.3") return text === "TLS1.2" ? "TLSv1.2" : "TLSv1.3";
    throw new UsageError(`--${name} has ${goQuote(text)}. Write TLS1.2 or TLS1.3`);
  };
  const minVersion = version("tls-min-version") ?? "TLSv1.2";
  const maxVersion = version("tls-max-version");
  const cipherSuites = flags.strings("listen-cipher-suites");
  const unknown = unknownSuite(cipherSuites);
  if (unknown !== undefined) {
    const advice = "Use Go's names, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
    throw new UsageError(`--listen-cipher-suites has ${goQuote(unknown)}. ${advice}`);
  }
  if (minVersion === "TLSv1.3" && (maxVersion === "TLSv1.2" || cipherSuites.length > 0)) {
    const other = maxVersion === "TLSv1.2" ? "--tls-max-version=TLS1.2" : "--listen-cipher-suites";
    throw new UsageError(`--tls-min-version=TLS1.3 excludes ${other}. Remove one of them`);
  }
  return { minVersion, maxVersion, cipherSuites };
}

export type DialMember = (endpoint: string, protocol: "h2" | "http/1.1") => Dialer;

/**
 * Throws Error if a file is unusable. The files are read again for each connection, and the last
 * usable ones stay in use.
 */
export function memberDialer(flags: Flags, { logger }: ProxyHost): DialMember {
  let tls = readMemberTls(flags);
  return (endpoint, protocol) => {
    const make = (files: TlsOptions | undefined) => ({
      files,
      dialer: dialer(parseEndpoint(endpoint), files, undefined, protocol),
    });
    let made = make(tls);
    const connect: Dialer["connect"] = (done) => {
      try {
        const files = readMemberTls(flags);
        if (!isDeepStrictEqual(files, made.files)) made = make(files);
        tls = files;
      } catch (error) {
        const fields = { error: messageOf(error) };
        logger.warn("failed to load new TLS files; the former ones stay in use", fields);
      }
      return made.dialer.connect(done);
    };
    return { ...made.dialer, connect };
  };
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
