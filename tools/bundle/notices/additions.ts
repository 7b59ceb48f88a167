// The licence texts that packages do not bring themselves.

interface Addition {
  /** Files in texts/. */
  readonly texts: readonly string[];
  /** For native code: the version whose binary was examined. Another may link other libraries. */
  readonly version?: string;
}

const apache = "Apache-2.0.txt";
const rust = ["rust-crates.txt", apache];

export const additions: Readonly<Record<string, Addition>> = {
  "@aws-sdk/credential-provider-http": { texts: [apache] },
  "@aws-sdk/credential-provider-login": { texts: [apache] },
  "@aws-sdk/nested-clients": { texts: [apache] },
  "@nodable/entities": { texts: ["nodable.txt"] },
  "@node-rs/bcrypt": { version: "2.0.0", texts: rust },
  "@node-rs/crc32": { version: "1.10.8", texts: rust },
  "@node-rs/xxhash": { version: "1.7.8", texts: rust },
  "data-uri-to-buffer": { texts: ["data-uri-to-buffer.txt"] },
  koffi: { version: "3.5.1", texts: [] },
  node: { version: "26.15.1", texts: ["node.txt", apache] },
  "rocksdb-native": { version: "3.21.2", texts: ["rocksdb.txt", apache] },
};
