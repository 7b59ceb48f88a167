/** The one reader of PEM files (RFC 7468). It takes what Go or OpenSSL takes. */
import { readKeyText } from "../text/text.ts";

/** Bytes may be in every encoding that readKeyText knows. */
export type PemFile = Uint8Array | string;

interface PemBlock {
  readonly label: string;
  /** The lines such as `Proc-Type: 4,ENCRYPTED` before the content. */
  readonly headers: string;
  readonly bytes: Buffer;
  /** False if the content is not base64, as in a block behind `#`. Go skips such a block. */
  readonly isIntact: boolean;
  /** False if its first or last line has other text, as when `cat` joins files without a newline. */
  readonly standsAlone: boolean;
}

/** A block ends at the next marker, so one that is cut off does not hide the following one. */
const marker = /-----(BEGIN|END) ([^\n-]*)-----/g;
const headerLines = /^[ \t]*\n((?:[^\n:]*:[^\n]*\n)*)/;

export const pemText = (file: PemFile): string =>
  readKeyText(typeof file === "string" ? Buffer.from(file) : file);

/** All blocks, in the file's order. The text between them is ignored. */
export function pemBlocks(file: PemFile): PemBlock[] {
  // Joined files can have a byte-order mark each.
  const text = `\n${pemText(file)}\n`.replaceAll("\n\ufeff", "\n");
  const markers = [...text.matchAll(marker)];
  return markers.flatMap((begin, index) => {
    const [beginText, side, label = ""] = begin;
    const end = markers[index + 1];
    if (side !== "BEGIN" || end?.[0] !== `-----END ${label}-----`) return [];
    const inside = text.slice(begin.index + beginText.length, end.index);
    const [head = "", headers = ""] = headerLines.exec(inside) ?? [];
    const content = inside.slice(head.length).replace(/[ \t\n]/g, "");
    const isBase64 = content.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(content);
    const after = text.slice(end.index + end[0].length);
    return {
      label,
      headers,
      bytes: Buffer.from(content, "base64"),
      isIntact: head !== "" && isBase64 && inside.endsWith("\n"),
      standsAlone: text[begin.index - 1] === "\n" && /^[^!-~\n]*\n/.test(after),
    };
  });
}

/** A block in the strict form, with a newline at its end. */
export function encodePem({ label, bytes }: Pick<PemBlock, "label" | "bytes">): string {
  const lines = bytes.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

/** The blocks that Go reads, in the form that OpenSSL reads. OpenSSL gives up at the first odd one. */
export const normalizePem = (file: PemFile): string =>
  pemBlocks(file)
    .filter(({ isIntact, standsAlone }) => isIntact && standsAlone)
    .map(encodePem)
    .join("");

/**
 * Decodes a field of a Kubernetes Secret. PEM may be in UTF-16, which has zero bytes. All else stays
 * as it is, because a password must match its owner's, and a copy its original.
 */
export function secretText(
  data: Readonly<Record<string, string>> | undefined,
  field: string,
): string {
  const bytes = Buffer.from(data?.[field] ?? "", "base64");
  const isPem = ["ca.crt", "tls.crt", "tls.key"].includes(field);
  return isPem && bytes.includes(0) ? readKeyText(bytes) : bytes.toString();
}

/** The certificates, in the file's order and in the strict form. */
export const certificatesIn = (file: PemFile): string[] =>
  pemBlocks(file)
    .filter(({ label, isIntact }) => isIntact && label === "CERTIFICATE")
    .map(encodePem);

/** The first private key. The file may also contain curve parameters or certificates. */
export const privateKeyIn = (file: PemFile): PemBlock | undefined =>
  pemBlocks(file).find(
    ({ label, isIntact, standsAlone }) =>
      isIntact && standsAlone && /(^| )PRIVATE KEY$/.test(label),
  );

/** In PKCS #8, or in OpenSSL's older form. */
const hasPassphrase = ({ label, headers }: PemBlock): boolean =>
  label.startsWith("ENCRYPTED ") || headers.includes("Proc-Type: 4,ENCRYPTED");

/** Why TLS cannot use this file, as a sentence without its subject. Undefined if no reason shows. */
export function pemProblem(file: PemFile, wanted: "certificate" | "key"): string | undefined {
  if (wanted === "certificate") {
    if (pemBlocks(file).some(({ label }) => label.endsWith("CERTIFICATE"))) return undefined;
    return "holds no certificate in PEM form; openssl x509 converts one from DER";
  }
  const key = privateKeyIn(file);
  if (key === undefined) return "holds no private key in PEM form";
  return hasPassphrase(key)
    ? "is protected by a passphrase; remove that with openssl pkey"
    : undefined;
}
