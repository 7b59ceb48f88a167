/**
 * A member's TLS for clients and peers: contexts that reload their files, and listeners that verify
 * connections. Source: etcd client/pkg/transport.
 */

export { TlsContexts } from "./contexts.ts";
export { FilePart } from "./file-part.ts";
export { createHttp1Server } from "./http1.ts";
export { Listener, type ListenerOptions, listen, type Refusal } from "./listener.ts";
export { parseKeyPair } from "./pem.ts";
export { PlainClients } from "./plain-clients.ts";
export { selfSignedFiles } from "./self-signed.ts";
export { CopiedTls, type ServingState } from "./serving.ts";
export { unknownSuite } from "./suites.ts";
export type { TlsFiles } from "./types.ts";
export { isSecure, type ListenUrl, whereOf } from "./where.ts";
