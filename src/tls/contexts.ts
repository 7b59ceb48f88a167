/** Builds TLS contexts from files and reloads them (src/tls/DESIGN.md#invariants). */

import { constants, X509Certificate } from "node:crypto";
import tls from "node:tls";
import { messageOf } from "../lib/caught.ts";
import { refusedCode } from "../lib/network/connection-failure.ts";
import type { Logger } from "../ports/index.ts";
import {
  authoritiesIn,
  type ChainUsage,
  type DialOptions,
  firstWeakKey,
  hostProblem,
  type KeyPair,
  serverNameOf,
  type TrialResult,
  tryCertificate,
} from "../trust/index.ts";
import { type RevocationList, readRevocationLists } from "./crl.ts";
import { FilePart } from "./file-part.ts";
import { parseAuthorities, parseKeyPair } from "./pem.ts";
import {
  allowProblem,
  type ContextOptions,
  createContext,
  mayRefuse,
  refusalOf,
  type ServingState,
  type ServingTls,
  type VerifyingContext,
} from "./serving.ts";
import { cipherList } from "./suites.ts";
import type { TlsFiles } from "./types.ts";

interface TlsContextsOptions {
  readonly files: TlsFiles;
  /** Skip verifying the server when dialling. With auto-tls both sides are self-signed. */
  readonly trustAnyone?: boolean;
  /** The roles in which the certificates are tried. Default: none. */
  readonly usages?: readonly ChainUsage[];
  readonly logger: Logger;
}

interface TriedFile {
  readonly path: string;
  readonly usage: ChainUsage;
  readonly result: TrialResult;
}

/**
 * The certificates, keys, CAs and revocation list for either clients or peers. All are reloaded
 * when their files change. Established connections are not affected.
 */
export class TlsContexts implements ServingTls {
  readonly #files: TlsFiles;
  readonly #trustAnyone: boolean;
  readonly #usages: readonly ChainUsage[];
  readonly #logger: Logger;
  readonly #shown: FilePart<KeyPair> | undefined;
  readonly #dialling: FilePart<KeyPair> | undefined;
  readonly #authorities: FilePart<readonly string[]> | undefined;
  readonly #revoked: FilePart<readonly RevocationList[]> | undefined;
  #serverContext: VerifyingContext | undefined;
  /** The options that #serverContext was made from. Newer files may be unusable. */
  #serverOptions: ContextOptions = { ca: [] };
  #serving: ServingState | undefined;
  #dialContext: VerifyingContext | undefined;
  /** The name that a dialled server's certificate must have. Default: the dialled host. */
  #expectedName: string | undefined;
  /** Incremented when the server context changes. */
  #generation = 0;

  /** Throws if the files are unusable, with etcd's text where it has one. */
  constructor(options: TlsContextsOptions) {
    const { files } = options;
    this.#files = files;
    this.#trustAnyone = options.trustAnyone ?? false;
    this.#usages = options.usages ?? [];
    this.#logger = options.logger;
    this.#shown = pairPart(files.certFile, files.keyFile, "");
    this.#dialling =
      this.#shown === undefined
        ? undefined
        : (pairPart(files.clientCertFile, files.clientKeyFile, "Client") ?? this.#shown);
    this.#authorities = part(files.trustedCaFile, parseAuthorities);
    this.#revoked = part(files.crlFile, ([bytes]) => readRevocationLists(bytes as Buffer));
    for (const needed of [this.#shown, this.#dialling, this.#authorities]) {
      const look = needed?.look();
      if (look?.kind === "broken") throw new Error(look.reason);
    }
    this.#lookAtRevoked();
    // Build the contexts now, so that bad files fail at startup and not at the first handshake.
    if (this.#shown !== undefined) this.serverContext();
    if (this.#dialling !== this.#shown) this.dialContext();
  }

  /** Whether there is a certificate to serve with (TLSInfo.Empty). */
  get canServe(): boolean {
    return this.#shown !== undefined;
  }

  /** Whether incoming connections must present a certificate. */
  get asksForCertificates(): boolean {
    return this.#files.clientCertAuth || this.#files.trustedCaFile !== undefined;
  }

  /** If false, `refusal` accepts every certificate. */
  get mayRefuse(): boolean {
    return mayRefuse(this.#files);
  }

  /** Reloads changed files. An unchanged file costs one stat. */
  refresh(): void {
    const isChanged = [
      this.#look(this.#shown, this.#files.certFile),
      this.#dialling !== this.#shown && this.#look(this.#dialling, this.#files.clientCertFile),
      this.#look(this.#authorities, this.#files.trustedCaFile),
    ].includes(true);
    this.#lookAtRevoked();
    if (!isChanged) return;
    const before = [this.#serverContext, this.#dialContext, this.#serverOptions] as const;
    this.#serverContext = undefined;
    this.#dialContext = undefined;
    try {
      if (this.#shown !== undefined) this.serverContext();
      if (before[1] !== undefined) this.dialContext();
      this.#generation++;
      // A handshake waits for this reload, and goes first.
      setImmediate(() => void this.logTrial());
    } catch (error) {
      [this.#serverContext, this.#dialContext, this.#serverOptions] = before;
      const fields = { error: messageOf(error) };
      this.#logger.warn("failed to use new TLS files; the former ones stay in use", fields);
    }
  }

  /** Tries each loaded certificate in its role. Never rejects. */
  async tryFiles(): Promise<TriedFile[]> {
    const { certFile, clientCertFile = certFile } = this.#files;
    const ca = this.#authorities?.value?.join("") ?? "";
    const tried: TriedFile[] = [];
    for (const usage of this.#usages) {
      const path = usage === "server" ? certFile : clientCertFile;
      const pair = (usage === "server" ? this.#shown : this.#dialling)?.value;
      if (path === undefined || pair === undefined) continue;
      const result = await tryCertificate({ ...pair, usage, ca, protocol: this.#protocol() });
      tried.push({ path, usage, result });
    }
    return tried;
  }

  /** Sentences about files that lock out other certificates than the member's own. */
  lockouts(): string[] {
    if (!this.asksForCertificates) return [];
    const { trustedCaFile, crlFile } = this.#files;
    const weakKey = firstWeakKey(authoritiesIn(this.#authorities?.value?.join("") ?? ""));
    const unread = this.#revoked?.value === undefined && this.#revoked?.problem;
    return [
      weakKey && `All that a weak CA in ${trustedCaFile} has signed is refused: ${weakKey}.`,
      unread && `Until ${crlFile} can be read, every certificate is refused: ${unread}.`,
    ].filter((sentence) => typeof sentence === "string");
  }

  /** Warns of each certificate that fails its trial. The files stay in use. */
  async logTrial(): Promise<void> {
    for (const error of this.lockouts()) this.#logger.warn("TLS files lock out clients", { error });
    for (const { path, usage, result } of await this.tryFiles()) {
      if (!("cause" in result)) continue;
      const fields = { path, role: usage, error: result.cause };
      this.#logger.warn("a certificate failed its trial handshake", fields);
    }
  }

  serverContext(): VerifyingContext {
    if (this.#serverContext === undefined) {
      const options = this.#optionsWith(this.#shown?.value, this.asksForCertificates);
      this.#serverContext = createContext(options);
      this.#serverOptions = options;
    }
    return this.#serverContext;
  }

  /** What another thread needs to serve as this one does. It is the same object until a file changes. */
  servingState(): ServingState {
    const generation = this.#generation;
    const revoked = this.#revoked?.value;
    if (this.#serving?.generation !== generation || this.#serving.revoked !== revoked) {
      const { asksForCertificates } = this;
      const options = this.#serverOptions;
      this.#serving = { generation, options, asksForCertificates, files: this.#files, revoked };
    }
    return this.#serving;
  }

  dialContext(): VerifyingContext {
    this.#dialContext ??= createContext(
      this.#optionsWith(this.#dialling?.value, !this.#trustAnyone),
    );
    return this.#dialContext;
  }

  /** Requires every dialled server to have a certificate for this name (TLSInfo.ServerName). */
  expectName(name: string): void {
    this.#expectedName = name;
  }

  /** Reloads changed files and returns the options for dialling a host. */
  dialOptions(dialled: string): DialOptions {
    this.refresh();
    const host = this.#expectedName ?? dialled;
    return {
      ...this.dialContext(),
      servername: serverNameOf(host),
      rejectUnauthorized: !this.#trustAnyone,
      checkServerIdentity: (_, shown) => this.#identityProblem(host, shown.raw),
    };
  }

  /**
   * Checks a verified certificate against the allowed names and the revocation list. Returns the
   * reason to reject it, or undefined.
   */
  refusal(chain: readonly X509Certificate[]): string | undefined {
    return refusalOf(chain, this.#files, this.#revoked?.value);
  }

  #identityProblem(host: string, raw: Buffer): Error | undefined {
    const cert = new X509Certificate(raw);
    const problem = hostProblem(cert, host)?.message ?? allowProblem(cert, this.#files);
    if (problem === undefined) return undefined;
    return Object.assign(new Error(problem), { code: refusedCode });
  }

  #optionsWith(pair: KeyPair | undefined, verifies: boolean): ContextOptions {
    // Parsing the system's CAs takes half a second, so load them only when needed.
    const ca = verifies ? (this.#authorities?.value ?? tls.getCACertificates("system")) : [];
    return {
      ...(pair === undefined ? {} : { cert: pair.cert, key: pair.key }),
      ca: [...ca],
      // Like Go, trust every certificate in the CA file, even if it is not a root.
      allowPartialTrustChain: true,
      ...this.#protocol(),
      // Without session tickets, every connection is verified against the current files.
      // Without renegotiation, which Go lacks too, it keeps the certificate that was verified.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    };
  }

  #protocol() {
    const { minVersion, maxVersion, cipherSuites } = this.#files;
    const ciphers = cipherList(cipherSuites);
    return {
      minVersion,
      ...(maxVersion === undefined ? {} : { maxVersion }),
      ...(ciphers === undefined ? {} : { ciphers }),
    };
  }

  #look(files: FilePart<unknown> | undefined, path: string | undefined): boolean {
    const look = files?.look();
    if (look?.kind === "changed") this.#logger.info("loaded new TLS files", { path });
    if (look?.kind === "broken") {
      const fields = { path, error: look.reason };
      const message =
        files?.value === undefined
          ? "failed to load TLS files"
          : "failed to load new TLS files; the former ones stay in use";
      this.#logger.warn(message, fields);
    }
    return look?.kind === "changed";
  }

  #lookAtRevoked(): void {
    this.#look(this.#revoked, this.#files.crlFile);
  }
}

const part = <T>(
  path: string | undefined,
  parse: (contents: readonly Buffer[]) => T,
): FilePart<T> | undefined => (path === undefined ? undefined : new FilePart([path], parse));

/** Throws when only one of the two is given (TLSInfo.baseConfig). */
function pairPart(
  certFile: string | undefined,
  keyFile: string | undefined,
  whose: "" | "Client",
): FilePart<KeyPair> | undefined {
  if (certFile !== undefined && keyFile !== undefined) {
    return new FilePart([certFile, keyFile], parseKeyPair);
  }
  if (certFile === keyFile) return undefined;
  const key = keyFile ?? "";
  const cert = certFile ?? "";
  if (whose === "") {
    throw new Error(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  }
  const what = "ClientKeyFile and ClientCertFile must both be present or both absent";
  throw new Error(`${what}: key: ${key}, cert: ${cert}]`);
}
