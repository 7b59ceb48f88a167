// The processor architectures of a release, and what each tool calls them.

export interface Architecture {
  /** The name in OCI images, in Debian and in the release's files. */
  readonly name: string;
  /** The name in Node and npm. */
  readonly cpu: string;
  /** The name in GCC and in library paths. */
  readonly triple: string;
  readonly linker: string;
  readonly elfMachine: number;
}

export const architectures: readonly Architecture[] = [
  {
    name: "amd64",
    cpu: "x64",
    triple: "x86_64-linux-gnu",
    linker: "ld-linux-x86-64.so.2",
    elfMachine: 62,
  },
  {
    name: "arm64",
    cpu: "arm64",
    triple: "aarch64-linux-gnu",
    linker: "ld-linux-aarch64.so.1",
    elfMachine: 183,
  },
];
