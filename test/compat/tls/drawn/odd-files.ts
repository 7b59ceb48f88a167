// Oddities of PEM files. Each is tried in the CA file, the certificate file and the key file.

import { createPrivateKey } from "node:crypto";
import { item, objectId, sequence } from "../../../../rigs/tls/der.ts";
import { usageIds } from "./certificate.ts";
import { type Block, type FileForm, type FileName, type Oddity, pem } from "./setup.ts";

const replacing = (pattern: RegExp, replacement: string): FileForm => ({
  text: (text) => text.replace(pattern, replacement),
});

const relabelled = (label: string): FileForm => ({
  blocks: (blocks) => blocks.map((block) => ({ ...block, label })),
});

const parameters: Block = { label: "EC PARAMETERS", bytes: objectId("1.2.840.10045.3.1.7") };
/** As `openssl x509 -addreject` writes it. */
const rejection = sequence(item(0xa0, ...Object.values(usageIds).map(objectId)));
const commentedOut = (text: string): string => text.replace(/^(?=.)/gm, "# ");
const firstLines = (text: string): string => `${text.split("\n", 2).join("\n")}\n`;

const forAll: Record<string, FileForm> = {
  "CR LF": replacing(/\n/g, "\r\n"),
  "CR alone": replacing(/\n/g, "\r"),
  "no final newline": replacing(/\n$/, ""),
  "blank lines": replacing(/\n/g, "\n\n"),
  "spaces at the ends of lines": replacing(/\n/g, " \t\n"),
  "content on one line": replacing(/(?<!-)\n(?!-)/g, ""),
  "content indented": replacing(/^(?=[^-\n])/gm, "  "),
  "all indented": replacing(/^(?=.)/gm, "  "),
  "all on one line": replacing(/\n/g, " "),
  "wrong padding": replacing(/\n-----END/g, "=====$&"),
  "a stray character": replacing(/-\n./, "$&*"),
  "a comment inside": replacing(/-\n/, "$&# note\n"),
  "a header": replacing(/-\n/, "$&Comment: ours\n\n"),
  "text around the blocks": replacing(/^-----BEGIN|$/g, "Bag Attributes\n    name: ours\n$&"),
  "text after the last line": replacing(/\n$/, " end\n"),
  "text before the first line": replacing(/^/, "begin "),
  "Latin-1 text": { ...replacing(/^/, "Zürich\n"), encoding: "latin1" },
  "a byte-order mark": replacing(/^/, "\ufeff"),
  "UTF-16": { ...replacing(/^/, "\ufeff"), encoding: "utf16le" },
  "a final zero byte": replacing(/$/, "\0"),
  "another label at the end": replacing(/END /g, "END NEW "),
  twice: { text: (text) => text + text },
  "twice without a newline": { text: (text) => text.trimEnd() + text },
  "commented out": { text: commentedOut },
  "after a commented-out copy": { text: (text) => commentedOut(text) + text },
  "after a cut-off copy": { text: (text) => firstLines(text) + text },
  "before a cut-off copy": { text: (text) => text + firstLines(text) },
  "after curve parameters": { text: (text) => pem(parameters) + text },
  "cut off": { text: firstLines },
  "a byte after the DER": {
    blocks: (blocks) =>
      blocks.map((it) => ({ ...it, bytes: Buffer.concat([it.bytes, Buffer.of(0)]) })),
  },
};

const forCertificates: Record<string, FileForm> = {
  "label X509 CERTIFICATE": relabelled("X509 CERTIFICATE"),
  "label TRUSTED CERTIFICATE": relabelled("TRUSTED CERTIFICATE"),
  "trust settings that reject it": {
    blocks: (blocks) =>
      blocks.map(({ bytes }) => ({
        label: "TRUSTED CERTIFICATE",
        bytes: Buffer.concat([bytes, rejection]),
      })),
  },
  "label CA": relabelled("CA"),
  "before a malformed certificate": {
    blocks: (blocks) => [...blocks, { ...parameters, label: "CERTIFICATE" }],
  },
};

function traditional(block: Block): Block {
  const key = createPrivateKey({ key: block.bytes, format: "der", type: "pkcs8" });
  const format = ({ ec: "sec1", rsa: "pkcs1" } as const)[key.asymmetricKeyType as "ec" | "rsa"];
  if (format === undefined) return block;
  const label = `${key.asymmetricKeyType?.toUpperCase()} PRIVATE KEY`;
  return { label, bytes: key.export({ type: format, format: "der" }) };
}

const forKeys: Record<string, FileForm> = {
  "label RSA PRIVATE KEY": relabelled("RSA PRIVATE KEY"),
  "label ECDSA PRIVATE KEY": relabelled("ECDSA PRIVATE KEY"),
  "label KEY": relabelled("KEY"),
};

const odditiesOf = (file: FileName, forms: Record<string, FileForm>): Oddity[] =>
  Object.entries({ ...forAll, ...forms }).map(([name, form]) => ({
    name: `${file} file: ${name}`,
    aspect: `${file} file`,
    apply: (setup) => setup.forms[file].push(form),
  }));

export const oddFiles: Oddity[] = [
  ...odditiesOf("ca", forCertificates),
  ...odditiesOf("cert", forCertificates),
  ...odditiesOf("key", forKeys),
  {
    name: "key file: traditional format",
    aspect: "key file",
    // It comes first, because it has to read the key.
    apply: (setup) => setup.forms.key.unshift({ blocks: (blocks) => blocks.map(traditional) }),
  },
];
