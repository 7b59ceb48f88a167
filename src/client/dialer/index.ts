/** Connections for programs that pass calls on. The package quoin-client does not promise them. */
export { shownEndpoint } from "../errors.ts";
export { type Dialer, dialer } from "../tls.ts";
