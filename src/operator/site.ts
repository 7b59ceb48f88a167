/** Names the Kubernetes that the operator runs in. See src/operator/DESIGN.md#sites. */

import { readFile } from "node:fs/promises";
import type { Cluster } from "@kubernetes/client-node";
import { splitBundle } from "../pki/index.ts";
import { digestOf } from "./cluster/objects/index.ts";

/**
 * A hash of the API server's CA certificates, or of its address if it needs no CA of its own. The
 * file is read each time, because the kubelet replaces it when the CA is rotated.
 */
export async function siteOf({
  server,
  caFile,
  caData = "",
}: Pick<Cluster, "server" | "caFile" | "caData">): Promise<string> {
  const bundle = caFile ? await readFile(caFile) : Buffer.from(caData, "base64");
  const certificates = splitBundle(bundle.toString()).sort();
  return digestOf(certificates.length > 0 ? certificates : server, 12);
}
