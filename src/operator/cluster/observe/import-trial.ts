/**
 * Tries the new members' certificates before an import begins (src/trust/DESIGN.md#the-trial).
 *
 * An import reuses the certificates of a running etcd. Quoin's TLS library may refuse one that Go's
 * accepts, so the operator tries a handshake with each before a member joins.
 */

import { secretText } from "../../../lib/secrets/pem.ts";
import { tryCertificate } from "../../../trust/index.ts";
import { type EtcdCluster, hasOwnData, lifeOf, type Secret } from "../../types/index.ts";
import { certificateSource, certificateUses } from "../objects/index.ts";

/** Describes the first certificate that works with etcd and not with Quoin. */
export async function tryImportSecrets(
  cluster: EtcdCluster,
  secrets: readonly Secret[],
): Promise<string | undefined> {
  if (cluster.spec.bootstrap?.import === undefined || hasOwnData(lifeOf(cluster))) return undefined;
  const read = (name: string, field: string): string =>
    secretText(secrets.find(({ metadata }) => metadata.name === name)?.data, field);
  for (const portName of ["client", "peer"] as const) {
    const source = certificateSource(cluster, portName);
    if (source.mode === "Disabled" || source.mode === "Operator") continue;
    for (const [secret, usage, verifier] of certificateUses(cluster, portName, source)) {
      const result = await tryCertificate({
        usage,
        cert: read(secret, "tls.crt"),
        key: read(secret, "tls.key"),
        ca: read(verifier, "ca.crt"),
      });
      if (result.kind !== "difference") continue;
      return `Secret ${secret}: unlike etcd, Quoin fails a handshake with its certificate as a ${usage}\nCause: ${result.cause}`;
    }
  }
  return undefined;
}
