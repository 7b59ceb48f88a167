/** Issues CA and leaf certificates: X.509 v3 (RFC 5280) with ECDSA P-256 and SHA-256. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { isIP } from "node:net";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  AuthorityKeyIdentifier,
  BasicConstraints,
  Certificate,
  ExtendedKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  id_ce_authorityKeyIdentifier,
  id_ce_basicConstraints,
  id_ce_extKeyUsage,
  id_ce_keyUsage,
  id_ce_subjectAltName,
  id_ce_subjectKeyIdentifier,
  id_kp_clientAuth,
  id_kp_serverAuth,
  KeyIdentifier,
  KeyUsage,
  KeyUsageFlags,
  Name,
  RelativeDistinguishedName,
  SubjectAlternativeName,
  SubjectKeyIdentifier,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Validity,
  Version,
} from "@peculiar/asn1-x509";
import { encodePem, normalizePem } from "../lib/secrets/pem.ts";

/** A certificate and its private key (PKCS #8), both PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

/** A CA's certificate and key. */
export type Authority = Issued;

/** A certificate's validity period. Times are truncated to whole seconds. */
interface Validities {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

interface LeafOrder extends Validities {
  /** etcd uses a client's common name as its user name. */
  readonly commonName: string;
  readonly organization?: string;
  /** DNS names, also with a first label of `*`, and IP addresses, as clients dial them. */
  readonly hosts: readonly string[];
  /** A peer certificate needs both, because a member both accepts and dials with it. */
  readonly usages: readonly ("server" | "client")[];
}

const ecdsaWithSha256 = "1.2.840.10045.4.3.2";
const rsaWithSha256 = "1.2.840.113549.1.1.11";
const commonNameType = "2.5.4.3";
const organizationType = "2.5.4.10";

/** A self-signed authority that signs leaves only (path length 0). */
export function makeAuthority(order: Validities & { readonly commonName: string }): Authority {
  const keys = newKeys();
  const subject = buildName(order.commonName);
  const extensions = [
    extension(
      id_ce_basicConstraints,
      new BasicConstraints({ cA: true, pathLenConstraint: 0 }),
      true,
    ),
    extension(
      id_ce_keyUsage,
      new KeyUsage(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign),
      true,
    ),
    extension(id_ce_subjectKeyIdentifier, new SubjectKeyIdentifier(keyIdOf(keys.publicKey))),
  ];
  return build({ ...order, subject, issuer: subject, keys, signer: keys.privateKey, extensions });
}

/** Issues a leaf, which may outlive `authority`. Throws if the CA's key or certificate is bad. */
export function issueLeaf(authority: Authority, order: LeafOrder): Issued {
  const signer = createPrivateKey(normalizePem(authority.key));
  const issuer = new X509Certificate(normalizePem(authority.cert));
  const parsed = AsnConvert.parse(issuer.raw, Certificate);
  // Other tools derive a CA's key id in other ways, and OpenSSL refuses a leaf that names another.
  const stated = parsed.tbsCertificate.extensions?.find(
    (e) => e.extnID === id_ce_subjectKeyIdentifier,
  );
  const keyId = stated
    ? AsnConvert.parse(stated.extnValue.buffer, SubjectKeyIdentifier).buffer
    : keyIdOf(issuer.publicKey);
  const keys = newKeys();
  const extensions = [
    ...leafExtensions(order, keys.publicKey),
    extension(
      id_ce_authorityKeyIdentifier,
      new AuthorityKeyIdentifier({ keyIdentifier: new KeyIdentifier(keyId) }),
    ),
  ];
  const subject = buildName(order.commonName, order.organization);
  return build({
    ...order,
    subject,
    issuer: parsed.tbsCertificate.subject,
    keys,
    signer,
    extensions,
  });
}

/** Issues a self-signed leaf for `--auto-tls` (etcd: transport.SelfCert). */
export function selfSign(order: LeafOrder): Issued {
  const keys = newKeys();
  const subject = buildName(order.commonName, order.organization);
  const extensions = leafExtensions(order, keys.publicKey);
  return build({ ...order, subject, issuer: subject, keys, signer: keys.privateKey, extensions });
}

function leafExtensions(order: LeafOrder, publicKey: KeyObject): Extension[] {
  const usages = order.usages.map((u) => (u === "server" ? id_kp_serverAuth : id_kp_clientAuth));
  const names = order.hosts.map((host) =>
    isIP(host) === 0
      ? new GeneralName({ dNSName: host })
      : new GeneralName({ iPAddress: plainAddress(host) }),
  );
  return [
    extension(id_ce_basicConstraints, new BasicConstraints({ cA: false }), true),
    extension(id_ce_keyUsage, new KeyUsage(KeyUsageFlags.digitalSignature), true),
    extension(id_ce_extKeyUsage, new ExtendedKeyUsage(usages)),
    extension(id_ce_subjectKeyIdentifier, new SubjectKeyIdentifier(keyIdOf(publicKey))),
    ...(names.length === 0
      ? []
      : [extension(id_ce_subjectAltName, new SubjectAlternativeName(names))]),
  ];
}

/**
 * Normalises an IP address, because the encoder misreads a dotted quad inside IPv6. An IPv4-mapped
 * address (::ffff:1.2.3.4) becomes IPv4. Go does the same, and treats both forms as equal.
 */
function plainAddress(host: string): string {
  if (isIP(host) !== 6) return host;
  const address = new URL(`http://[${host}]`).hostname.slice(1, -1);
  const [, high, low] = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(address) ?? [];
  if (high === undefined || low === undefined) return address;
  const bytes = [high, low].flatMap((part) => {
    const value = Number.parseInt(part, 16);
    return [value >> 8, value & 0xff];
  });
  return bytes.join(".");
}

interface CertificateParts extends Validities {
  readonly subject: Name;
  readonly issuer: Name;
  readonly keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject };
  readonly signer: KeyObject;
  readonly extensions: Extension[];
}

function build(parts: CertificateParts): Issued {
  const algorithm = new AlgorithmIdentifier(
    parts.signer.asymmetricKeyType === "rsa"
      ? { algorithm: rsaWithSha256, parameters: null }
      : { algorithm: ecdsaWithSha256 },
  );
  const spki = parts.keys.publicKey.export({ type: "spki", format: "der" });
  const tbsCertificate = new TBSCertificate({
    version: Version.v3,
    serialNumber: buffer(newSerial()),
    signature: algorithm,
    issuer: parts.issuer,
    validity: new Validity({ notBefore: parts.notBefore, notAfter: parts.notAfter }),
    subject: parts.subject,
    subjectPublicKeyInfo: AsnConvert.parse(spki, SubjectPublicKeyInfo),
    extensions: new Extensions(parts.extensions),
  });
  const signed = sign("sha256", new Uint8Array(AsnConvert.serialize(tbsCertificate)), parts.signer);
  const certificate = new Certificate({
    tbsCertificate,
    signatureAlgorithm: algorithm,
    signatureValue: buffer(signed),
  });
  return {
    cert: pem(new Uint8Array(AsnConvert.serialize(certificate))),
    key: parts.keys.privateKey.export({ type: "pkcs8", format: "pem" }) as string,
  };
}

function newKeys(): CertificateParts["keys"] {
  return generateKeyPairSync("ec", { namedCurve: "P-256" });
}

/** 134 random bits. The first byte is 0x40 to 0x7f, so the number is positive and 17 bytes long. */
function newSerial(): Uint8Array {
  const bytes = randomBytes(17);
  bytes[0] = 0x40 | ((bytes[0] ?? 0) & 0x3f);
  return bytes;
}

/** SHA-1 of the public key (RFC 5280 4.2.1.2, method 1). Security does not depend on this id. */
function keyIdOf(key: KeyObject): ArrayBuffer {
  const spki = createPublicKey(key.export({ type: "spki", format: "pem" }));
  const parsed = AsnConvert.parse(
    spki.export({ type: "spki", format: "der" }),
    SubjectPublicKeyInfo,
  );
  return buffer(createHash("sha1").update(new Uint8Array(parsed.subjectPublicKey)).digest());
}

function buildName(commonName: string, organization?: string): Name {
  const attribute = (type: string, utf8String: string) =>
    new RelativeDistinguishedName([
      new AttributeTypeAndValue({ type, value: new AttributeValue({ utf8String }) }),
    ]);
  return new Name([
    ...(organization === undefined ? [] : [attribute(organizationType, organization)]),
    attribute(commonNameType, commonName),
  ]);
}

function extension(extnID: string, value: object, critical = false): Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value));
  return new Extension({ extnID, critical, extnValue });
}

const buffer = (bytes: Uint8Array): ArrayBuffer => new Uint8Array(bytes).buffer;

function pem(der: Uint8Array): string {
  return encodePem({ label: "CERTIFICATE", bytes: Buffer.from(der) });
}
