// The manifest with which krew installs `kubectl quoin` from a release's tarballs.

import { stringify } from "yaml";
import type { Options } from "./options.ts";
import { tarballName } from "./tarball.ts";

const installed = ["quoin", "kubectl-quoin", "kubectl_complete-quoin", "LICENSE", "licenses"];

/** Without a home, a tarball's address is its bare name, and krew needs it as --archive. */
export function krewManifest(
  { version, architectures, home }: Options,
  sha256Of: (file: string) => string,
): string {
  const platforms = architectures.map((architecture) => {
    const folder = tarballName(version, architecture);
    const file = `${folder}.tar.gz`;
    return {
      selector: { matchLabels: { os: "linux", arch: architecture.name } },
      uri: home ? `${home.downloads}/${file}` : file,
      sha256: sha256Of(file),
      files: installed.map((name) => ({ from: `${folder}/${name}`, to: "." })),
      bin: "kubectl-quoin",
    };
  });
  return stringify({
    apiVersion: "krew.googlecontainertools.github.com/v1alpha2",
    kind: "Plugin",
    metadata: { name: "quoin" },
    spec: {
      version: `v${version}`,
      homepage: home?.url,
      shortDescription: "Operate, back up and restore Quoin clusters",
      description:
        "Works on the etcd-compatible clusters of Quoin's operator. It shows their state,\n" +
        "takes and restores backups, undoes changes of keys, and finds noisy clients.\n",
      caveats:
        "For completion, run this after each install or upgrade:\n" +
        `  (cd "\${KREW_ROOT:-$HOME/.krew}/bin" && ln -sf ../store/quoin/v${version}/kubectl_complete-quoin .)\n`,
      platforms,
    },
  });
}
