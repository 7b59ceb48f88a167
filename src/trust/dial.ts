/** The client's side of a handshake: OpenSSL judges the server's chain, and after its no, `verifyChain`. */
import type { Agent, AgentOptions } from "node:https";
import type { ConnectionOptions, PeerCertificate, TLSSocket } from "node:tls";
import { normalizePem, type PemFile } from "../lib/secrets/pem.ts";
import { Authorities } from "./authorities.ts";
import { chainOf, verifyChain } from "./chain.ts";
import { CertificateError } from "./error.ts";
import { matchesHost, serverNameOf } from "./names.ts";
import { nodeCrypto, nodeHttps, nodeTls } from "./node.ts";

export interface DialOptions extends ConnectionOptions {
  /** The trusted CAs, with all that OpenSSL was given. Without them, OpenSSL decides alone. */
  readonly authorities?: Authorities;
}

/** Node's CAs with NODE_EXTRA_CA_CERTS, and the system's with SSL_CERT_FILE and SSL_CERT_DIR. */
export const defaultCas = (): string[] => [
  ...new Set([...nodeTls().getCACertificates(), ...nodeTls().getCACertificates("system")]),
];

/** OpenSSL has only Node's CAs. So the system's are first read when it refuses a server. */
const defaultAuthorities = new Authorities(defaultCas);

interface DialPems {
  /** Default: `defaultCas`. */
  readonly ca?: PemFile | undefined;
  readonly cert?: PemFile | undefined;
  readonly key?: PemFile | undefined;
}

/**
 * The options for dialling with these files. `host` is the name to verify, by default the dialled one.
 * Node's own check of names counts here too, which also takes the CN of a certificate without names.
 */
export function pemDialOptions({ ca, cert, key }: DialPems, host?: string): DialOptions {
  const trusted = ca ? normalizePem(ca) : undefined;
  return {
    ...(trusted !== undefined && { ca: Buffer.from(trusted), allowPartialTrustChain: true }),
    ...(cert && { cert: Buffer.from(normalizePem(cert)) }),
    ...(key && { key: Buffer.from(normalizePem(key)) }),
    ...(host && { servername: serverNameOf(host) }),
    authorities: trusted === undefined ? defaultAuthorities : new Authorities(() => [trusted]),
    checkServerIdentity: (dialled, shown) => identityProblem(host || dialled, shown),
  };
}

function identityProblem(host: string, shown: PeerCertificate): Error | undefined {
  const problem = nodeTls().checkServerIdentity(host, shown);
  const cert = problem && new (nodeCrypto().X509Certificate)(shown.raw);
  return cert && matchesHost(cert, host) ? undefined : problem;
}

/**
 * Like tls.connect. If the server is refused, the socket is destroyed with the reason, and nothing
 * that was written to it is sent. Wait for `onTrusted`, because `secureConnect` comes either way.
 */
export function connectTls(options: DialOptions, onTrusted?: () => void): TLSSocket {
  const socket = showOnlyLeaf(nodeTls().connect(leaveVerdictToUs(options)));
  return socket.once("secureConnect", () => {
    if (judge(socket, options) === undefined) onTrusted?.();
  });
}

/** An HTTPS agent that judges servers as `connectTls` does. A request may bring the options too. */
export function verifyingAgent(agentOptions: AgentOptions & DialOptions = {}): Agent {
  const agent = new (nodeHttps().Agent)(agentOptions);
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (merged, done) => {
    const options = merged as DialOptions;
    // Behind a proxy, Node returns the proxy's socket, and calls back with the server's.
    const socket = connect(leaveVerdictToUs(options), (error, tunnelled) =>
      done?.(error ?? judge(tunnelled as TLSSocket, options) ?? null, tunnelled),
    );
    const secure = socket && showOnlyLeaf(socket as TLSSocket);
    return secure?.prependOnceListener("secureConnect", () => judge(secure, options));
  };
  return agent;
}

/**
 * For its check of names, Node asks for the server's certificate with all issuers. That call never
 * returns if two trusted CAs have signed each other. The check needs no issuer.
 */
function showOnlyLeaf(socket: TLSSocket): TLSSocket {
  const { getPeerCertificate } = nodeTls().TLSSocket.prototype;
  return Object.assign(socket, { getPeerCertificate: () => getPeerCertificate.call(socket) });
}

/** The CAs to judge by. Undefined if Node decides alone, or if nothing is verified. */
function authoritiesOf({ authorities, rejectUnauthorized }: DialOptions): Authorities | undefined {
  const verifies = rejectUnauthorized ?? process.env["NODE_TLS_REJECT_UNAUTHORIZED"] !== "0";
  return verifies ? authorities : undefined;
}

const leaveVerdictToUs = (options: DialOptions): DialOptions =>
  authoritiesOf(options) === undefined ? options : { ...options, rejectUnauthorized: false };

/**
 * Destroys the socket of a refused server, and returns the reason. It must run synchronously at the
 * end of the handshake, as Node's own check does. Queued writes are sent right afterwards.
 */
function judge(socket: TLSSocket, options: DialOptions): Error | undefined {
  if (socket.authorized) return undefined;
  const authorities = authoritiesOf(options);
  if (authorities === undefined) return undefined;
  // An agent must not keep this session. A resumed one has no chain, and Node skips its name check.
  socket.removeAllListeners("session");
  const problem = serverProblem(socket, options, authorities);
  if (problem !== undefined) socket.on("error", () => undefined).destroy(problem);
  return problem;
}

function serverProblem(
  socket: TLSSocket,
  options: DialOptions,
  authorities: Authorities,
): Error | undefined {
  const leaf = socket.getPeerX509Certificate();
  const shown = leaf?.toLegacyObject();
  if (leaf === undefined || shown?.raw === undefined) {
    return new CertificateError("invalid", "the server presented no readable certificate");
  }
  const { checkServerIdentity = identityProblem, servername, host = "" } = options;
  return (
    checkServerIdentity(servername || host, shown) ??
    verifyChain(chainOf(leaf), authorities.certificates, "server", Date.now())
  );
}
