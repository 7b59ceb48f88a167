/** The TLS settings for either clients or peers, as the server's flags give them. */
export interface TlsFiles {
  /** The certificate, with any intermediates, and the key for incoming connections. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** The certificate and key for outgoing connections. Default: the pair above. */
  readonly clientCertFile: string | undefined;
  readonly clientKeyFile: string | undefined;
  /** The trusted CAs. Default: the system's. */
  readonly trustedCaFile: string | undefined;
  /** Require a trusted client certificate. Setting trustedCaFile implies this. */
  readonly clientCertAuth: boolean;
  /** The revocation list for incoming connections, as DER or PEM. */
  readonly crlFile: string | undefined;
  /** A certificate's CN, or one of its names, must be one of these; empty: any. */
  readonly allowedCns: readonly string[];
  readonly allowedHostnames: readonly string[];
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  readonly maxVersion: "TLSv1.2" | "TLSv1.3" | undefined;
  /** Go's names; empty: Node's choice. */
  readonly cipherSuites: readonly string[];
}
