/** What Go accepts and Quoin may refuse. `row` is how its row in docs/differences.md#tls begins. */
export const differences = {
  weakKey: { row: "An RSA key below 2048 bits", reason: /1024 bits/ },
  constraints: { row: "Constraints on names or policies", reason: /must pass "openssl verify"/ },
  invalidExtension: {
    row: "An extension that only OpenSSL finds invalid",
    reason: /invalid certificate|not for signing|no cipher suite/,
  },
  pinnedSignature: {
    row: "A certificate that is trusted itself",
    reason: /no suitable signature|certificate required|handshake failure|no cipher suite/,
  },
  smallCurve: { row: "A key on the curve P-224", reason: /wrong curve/ },
  oldVersion: { row: "Extensions in a certificate of version 1", reason: /need version 3/ },
  longChain: { row: "More than 16 certificates", reason: /more than 16|limit reached/ },
  ellipticWithoutSigning: {
    row: "A server's elliptic key",
    reason: /not for signing|no cipher suite/,
  },
} as const;

export type DifferenceName = keyof typeof differences;
