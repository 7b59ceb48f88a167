/** Decides whether a peer's certificate is trusted, for every program (src/trust/DESIGN.md). */
export { acceptTls } from "./accept.ts";
export { firstWeakKey } from "./algorithms.ts";
export { Authorities, authoritiesIn } from "./authorities.ts";
export { allowsUsage, type ChainUsage, maySign, verifyChain } from "./chain.ts";
export {
  connectTls,
  type DialOptions,
  defaultCas,
  pemDialOptions,
  verifyingAgent,
} from "./dial.ts";
export { CertificateError, NoCertificateError } from "./error.ts";
export { type KeyPair, KeyPairError, loadKeyPair } from "./key-pair.ts";
export {
  commonNameOf,
  hostProblem,
  isAddress,
  matchesHost,
  namesOf,
  serverNameOf,
} from "./names.ts";
export { leafOf } from "./presented.ts";
export { type TrialResult, tryCertificate } from "./trial.ts";
