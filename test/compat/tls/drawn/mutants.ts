// One deliberate bug for each check of src/trust, and the test that must notice it.

import { onlyGoAccepts } from "./odd-chains.ts";

interface Edit {
  /** It must occur exactly once in the file. */
  readonly find: string;
  /** Default: `false`. */
  readonly put?: string;
  /** A case of handshakes.test.ts, or a test file. */
  readonly killedBy: string;
}

export interface TrustMutant extends Required<Edit> {
  readonly name: string;
  /** Below src. */
  readonly file: string;
}

/** A case in which OpenSSL says no, so that Quoin's own check decides. */
const afterNo = (oddities: string): string => `${oddities} + ${onlyGoAccepts.name}`;

const chainTest = "test/trust/chain.test.ts";
const dialTest = "test/trust/dial.test.ts";

const edits: Record<string, Record<string, Edit>> = {
  "accept.ts": {
    "ignores OpenSSL's no": {
      find: "socket.ssl.verifyError() === null",
      put: "true",
      killedBy: "only a stranger trusted",
    },
    "ignores OpenSSL's yes": {
      find: "socket.ssl.verifyError() === null",
      killedBy: "leaf: issuer in upper case",
    },
    "admits a client without a certificate": {
      find: "!socket.ssl.hasPeerCertificate()",
      killedBy: "test/trust/accept.test.ts",
    },
    "fails for a leftover error": {
      find: "if (!isLeftover)",
      put: "",
      killedBy: "test/trust/accept.test.ts",
    },
    "takes a server's usage": {
      find: '"client", Date.now()',
      put: '"server", Date.now()',
      killedBy: "leaf: only for servers",
    },
  },
  "dial.ts": {
    "ignores OpenSSL's no": {
      find: "if (socket.authorized)",
      put: "if (true)",
      killedBy: "only a stranger trusted",
    },
    "ignores OpenSSL's yes": {
      find: "if (socket.authorized)",
      put: "if (false)",
      killedBy: "leaf: issuer in upper case",
    },
    "skips the host": {
      find: "checkServerIdentity(servername || host, shown) ??",
      put: "",
      killedBy: afterNo('"one.etcd.test" dialled as two.etcd.test'),
    },
    "takes a client's usage": {
      find: '"server", Date.now()',
      put: '"client", Date.now()',
      killedBy: "leaf: only for clients",
    },
    "drops the verdict": {
      find: "const problem = serverProblem(socket, options, authorities);",
      put: "const problem = undefined;",
      killedBy: "only a stranger trusted",
    },
    "keeps the session": {
      find: 'socket.removeAllListeners("session");',
      put: "",
      killedBy: dialTest,
    },
    "trusts a server behind a proxy": {
      find: "?? judge(tunnelled as TLSSocket, options) ",
      put: "",
      killedBy: dialTest,
    },
  },
  "authorities.ts": {
    "ignores trust settings": {
      find: "cert.raw.equals(bytes)",
      put: "true",
      killedBy: "ca file: trust settings that reject it",
    },
    "reads damaged blocks": {
      find: "!isIntact",
      killedBy: "ca file: a stray character",
    },
  },
  "chain.ts": {
    "skips the signature": {
      find: "!cert.verify(issuer.publicKey)",
      killedBy: "only the root's namesake trusted",
    },
    "skips the issuer's bytes": {
      find: "!fieldsOf(cert).issuer.equals(fieldsOf(issuer).subject)",
      killedBy: afterNo("leaf: issuer in another string type"),
    },
    "lets an intermediate be no CA": {
      find: "else if (fieldsOf(cert).isCa)",
      put: "else",
      killedBy: "intermediate: version 1",
    },
    "visits a key twice": {
      find: "path.some((above) => isSame(above, cert))",
      killedBy: afterNo("leaf is a copy of the root"),
    },
    "trusts any leaf": {
      find: "root.raw.equals(leaf.raw)",
      put: "true",
      killedBy: "leaf signs itself",
    },
    "trusts no leaf": { find: "root.raw.equals(leaf.raw)", killedBy: afterNo("leaf trusted") },
    "skips unused certificates": {
      find: "for (const cert of presented) fieldsOf(cert);",
      put: "",
      killedBy: afterNo("malformed stranger presented"),
    },
    "gives up at the first path": {
      find: "if (fault !== undefined) continue;",
      put: "if (fault) break;",
      killedBy: afterNo("expired copy of the intermediate"),
    },
    "takes any number of certificates": {
      find: "presented.length > presentedMax",
      killedBy: chainTest,
    },
    "checks any number of signatures": {
      find: "++signatureChecks > signatureChecksMax",
      killedBy: chainTest,
    },
    "skips critical extensions": {
      find: "fields.unhandledCritical !== undefined",
      killedBy: "intermediate: critical unknown",
    },
    "skips the start date": {
      find: "fields.notBeforeMs <= nowMs",
      put: "true",
      killedBy: "intermediate: not yet valid",
    },
    "skips the end date": {
      find: "nowMs <= fields.notAfterMs",
      put: "true",
      killedBy: "root: expired",
    },
    "skips the extended usage": {
      find: "!allowsUsage(cert, usage)",
      killedBy: "intermediate: only for code",
    },
    "refuses the usage any": {
      find: "allowed.includes(anyUsageId)",
      killedBy: "leaf: for any usage",
    },
    "skips the key's type": {
      find: "!hasKnownKey(cert)",
      killedBy: chainTest,
    },
    "lets a root be no CA": {
      find: "(isCa || !isVersion3)",
      put: "true",
      killedBy: "root: is no CA",
    },
    "refuses a root of version 1": {
      find: "(isCa || !isVersion3)",
      put: "isCa",
      killedBy: afterNo("root: version 1"),
    },
    "skips keyCertSign": {
      find: " && maySignCertificates;",
      put: ";",
      killedBy: "intermediate: key usage for signatures",
    },
    "allows one intermediate more": {
      find: "depth - 1 > fields",
      put: "depth - 2 > fields",
      killedBy: "root: path length 0 + intermediate: is a CA",
    },
    "allows one intermediate less": {
      find: "depth - 1 > fields",
      put: "depth > fields",
      killedBy: afterNo("intermediate: path length 0"),
    },
    "skips the signature's algorithm": {
      find: "!hasKnownSignature(issued, cert)",
      killedBy: afterNo("leaf: signed with sha224"),
    },
    "takes weak keys": { find: "keyWeakness(cert) ??", put: "", killedBy: chainTest },
    "takes weak signatures": {
      find: "isTrusted ? undefined",
      put: "true ? undefined",
      killedBy: "leaf: signed with sha1",
    },
    "minds the root's own signature": {
      find: "isTrusted ? undefined",
      put: "false ? undefined",
      killedBy: afterNo("root: signed with sha1"),
    },
    "skips constraints": {
      find: "unsupported !== undefined",
      killedBy: "intermediate: excludes the name",
    },
  },
  "algorithms.ts": {
    "takes any salt": {
      find: "RSA_PSS_SALTLEN_DIGEST",
      put: "RSA_PSS_SALTLEN_AUTO",
      killedBy: afterNo("leaf: signed with PSS and a long salt"),
    },
  },
  "certificate.ts": {
    "takes any version": {
      find: "!(version in x509.Version)",
      killedBy: afterNo("root: version 4 without extensions"),
    },
    "reads the extensions of version 1": {
      find: "!isVersion3 && extensions.length > 0",
      killedBy: afterNo("leaf: version 1 with extensions"),
    },
    "takes a negative serial": {
      find: 'cert.serialNumber.startsWith("-")',
      killedBy: afterNo("leaf: negative serial"),
    },
    "takes a negative path length": {
      find: "pathLengthMax < 0",
      killedBy: "leaf: negative path length",
    },
    "takes malformed usages for none": {
      find: "cert.keyUsage === undefined",
      killedBy: "leaf: an empty ID among the extended usages",
    },
    "takes an extension twice": {
      find: "seen.has(extnID)",
      killedBy: afterNo("leaf: repeated extension"),
    },
    "takes a critical key ID": {
      find: "neverCritical.includes(extnID)",
      killedBy: afterNo("leaf: critical subjectKeyId"),
    },
    "takes critical unknown names": {
      find: "names.some(isKnownName)",
      put: "true",
      killedBy: afterNo("intermediate: only a critical principal name"),
    },
    "skips policy constraints": {
      find: '[x509.id_ce_policyConstraints, "policy constraints"],',
      put: "",
      killedBy: afterNo("intermediate: requires a policy"),
    },
    "skips policy mappings": {
      find: '[x509.id_ce_policyMappings, "policy mappings"],',
      put: "",
      killedBy: chainTest,
    },
    "skips the subject's strings": {
      find: "checkDistinguishedName(subject);",
      put: "",
      killedBy: afterNo("leaf: Printable subject with _"),
    },
    "skips the issuer's strings": {
      find: "checkDistinguishedName(issuer);",
      put: "",
      killedBy: afterNo("only the intermediate trusted + intermediate: Printable issuer with _"),
    },
  },
  "well-formed.ts": {
    "takes any curve": {
      find: "!curves.includes(curve)",
      killedBy: afterNo("root: secp256k1 key"),
    },
    "takes any type of string": {
      find: "!isKnownType",
      killedBy: afterNo("leaf: Numeric subject with a letter"),
    },
    "takes any NumericString": {
      find: "(3\\d|20)*$",
      put: "",
      killedBy: afterNo("leaf: Numeric subject with a letter"),
    },
    "takes any IA5String": {
      find: "!ascii.test(ia5String)",
      killedBy: afterNo("leaf: IA5 subject that is not ASCII"),
    },
    "takes any DNS name": {
      find: "!ascii.test(text)",
      killedBy: afterNo("leaf: a DNS name that is not ASCII"),
    },
    "takes any address": {
      find: "!isAddress(address)",
      killedBy: afterNo("leaf: an address of 8 bytes"),
    },
    "takes control characters in a URI": {
      find: "[ -~]*$",
      put: "",
      killedBy: afterNo("leaf: a URI with a line break"),
    },
    "takes any escape in a URI": {
      find: "!hasWrongEscape",
      put: "true",
      killedBy: afterNo("leaf: a URI with a wrong escape"),
    },
    "takes any host in a URI": {
      find: 'hostAndPort.test(authority ?? "")',
      put: "true",
      killedBy: afterNo("leaf: a URI with an empty label"),
    },
    "takes a policy twice": {
      find: "ids.size < policies.length",
      killedBy: afterNo("leaf: repeated policy"),
    },
  },
  "names.ts": {
    "takes the common name": {
      find: 'subject: "never"',
      put: 'subject: "default"',
      killedBy: "the host only as the common name",
    },
    "takes a partial wildcard": {
      find: "partialWildcards: false",
      put: "partialWildcards: true",
      killedBy: '"o*.etcd.test" dialled as one.etcd.test',
    },
    "takes any label": {
      find: "/^\\w[\\w-]*$/.test(label)",
      put: "true",
      killedBy: '"*.etcd.test" dialled as a b.etcd.test',
    },
    "lets a wildcard span labels": {
      find: "/^[^.]+\\./",
      put: "/^[^.]+\\.[^.]+\\./",
      killedBy: '"*.test" dialled as one.etcd.test',
    },
    "minds the final dot": {
      find: 'bare.replace(/\\.$/, "")',
      put: "bare",
      killedBy: '"one.etcd.test" dialled as one.etcd.test.',
    },
    "takes any address": {
      find: "cert.checkIP(form) !== undefined",
      put: "true",
      killedBy: '"7f000001" dialled as 127.0.0.2',
    },
    "minds an address's form": {
      find: "formsOf(bare)",
      put: "[bare]",
      killedBy: '"7f000001" dialled as ::ffff:127.0.0.1',
    },
    "throws for malformed names": {
      find: "printedNames(cert).matchAll",
      put: '(cert.subjectAltName ?? "").matchAll',
      killedBy: chainTest,
    },
  },
  "key-pair.ts": {
    "takes another key": {
      find: "!leaf.checkPrivateKey(key)",
      killedBy: "test/tls/contexts.test.ts",
    },
    "takes another type of key": {
      find: "leaf.publicKey.asymmetricKeyType !== key.asymmetricKeyType",
      killedBy: "test/tls/contexts.test.ts",
    },
    "names no weak key": { find: "weakKey !== undefined", killedBy: chainTest },
  },
  "trial.ts": {
    "counts every fault as a difference": {
      find: 'differs ? "difference"',
      put: 'true ? "difference"',
      killedBy: "test/trust/trial.test.ts",
    },
    "counts no difference": {
      find: 'differs ? "difference"',
      put: 'false ? "difference"',
      killedBy: "test/trust/trial.test.ts",
    },
    "minds any weak CA": {
      find: "roots.every(keyWeakness)",
      put: "true",
      killedBy: "test/trust/trial.test.ts",
    },
    "misses the limit of TLS 1.2": {
      find: " ?? tls12Problem(chain, trial)",
      put: "",
      killedBy: "test/trust/trial.test.ts",
    },
  },
};

export const trustMutants: TrustMutant[] = Object.entries(edits).flatMap(([file, ofFile]) =>
  Object.entries(ofFile).map(([bug, edit]) => ({
    put: "false",
    ...edit,
    name: `${file} ${bug}`,
    file: `trust/${file}`,
  })),
);
