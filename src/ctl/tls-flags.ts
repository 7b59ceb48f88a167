/** Converts etcdctl's TLS flags to client options, like clientv3's newTLSConfig. */

import { badArgs, type Flags } from "../cli/index.ts";
import type { TlsOptions } from "../client/index.ts";
import { messageOf } from "../lib/caught.ts";
import { checkKeyPair, readPem } from "../lib/secrets/pem.ts";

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
  checkPair(cert, key);
  return {
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(ca === undefined ? {} : { ca }),
  };
}

/** Checked before connecting, so that a mismatch is reported as a bad argument. */
function checkPair(cert: Buffer | undefined, key: Buffer | undefined): void {
  if (cert === undefined || key === undefined) return;
  try {
    checkKeyPair(cert, key, process.getBuiltinModule("node:crypto"));
  } catch (error) {
    const message = messageOf(error);
    throw badArgs(message.startsWith("tls: ") ? message : `tls: ${message}`);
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
    return readPem(process.getBuiltinModule("node:fs").readFileSync(path));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw badArgs(code === "ENOENT" ? `open ${path}: no such file or directory` : message);
  }
}
