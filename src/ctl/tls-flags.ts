/** Converts etcdctl's TLS flags to client options, like clientv3's newTLSConfig. */

import { badArgs, type Flags } from "../cli/index.ts";
import type { TlsOptions } from "../client/index.ts";
import { messageOf } from "../lib/caught.ts";
import { type KeyPair, KeyPairError, loadKeyPair } from "../trust/index.ts";

/**
 * Reads the global TLS flags, or make-mirror's `--dest-*`. Returns undefined if no flag asks for
 * TLS. Only https and unixs endpoints use TLS then. Throws CommandError if a file cannot be read.
 */
export function tlsOf(flags: Flags, prefix: "" | "dest-" = ""): TlsOptions | undefined {
  const path = (name: string): string => pathOf(flags, `${prefix}${name}`);
  const files = readTlsFiles(path("cert"), path("key"), path("cacert"));
  const insecureSkipVerify = prefix === "" && flags.bool("insecure-skip-tls-verify");
  const isAsked =
    files.cert ?? files.ca ?? (insecureSkipVerify || !flags.bool(`${prefix}insecure-transport`));
  return isAsked === false ? undefined : { insecureSkipVerify, ...files };
}

/** Reads the files whose path is not empty. Throws CommandError if one is unusable. */
export function readTlsFiles(certFile: string, keyFile: string, caFile: string): TlsOptions {
  if ((certFile === "") !== (keyFile === "")) {
    throw badArgs(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  const [cert, key, ca] = [certFile, keyFile, caFile].map(read);
  return {
    ...(cert && key && checkedPair(cert, key)),
    ...(ca === undefined ? {} : { ca }),
  };
}

/** Checked before connecting, so that a mismatch is reported as a bad argument. */
function checkedPair(cert: Buffer, key: Buffer): KeyPair {
  try {
    const pair = loadKeyPair(cert, key);
    // OpenSSL refuses more, such as a weak or damaged intermediate.
    process.getBuiltinModule("node:tls").createSecureContext({ ...pair, ca: [] });
    return pair;
  } catch (error) {
    throw badArgs(error instanceof KeyPairError ? error.message : `tls: ${messageOf(error)}`);
  }
}

function pathOf(flags: Flags, name: string): string {
  const path = flags.string(name);
  if (path === "" && flags.changed(name)) {
    throw badArgs(`empty string is passed to --${name} option`);
  }
  return path;
}

function read(path: string | undefined): Buffer | undefined {
  if (path === undefined || path === "") return undefined;
  try {
    return process.getBuiltinModule("node:fs").readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw badArgs(code === "ENOENT" ? `open ${path}: no such file or directory` : message);
  }
}
