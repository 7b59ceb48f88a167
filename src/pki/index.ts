/** Creates and reads X.509 certificates. */

export {
  type Authority,
  type Issued,
  issueLeaf,
  makeAuthority,
  selfSign,
} from "./issue.ts";
export {
  allowsUsage,
  type CertificateFacts,
  isIssuedBy,
  isKeyOf,
  isTrustedBy,
  joinBundles,
  readCertificate,
  splitBundle,
} from "./read.ts";
