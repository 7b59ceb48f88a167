/** Builds the HTTP agents of a remote storage, with its CA and the proxy of the environment. */

import { readFileSync } from "node:fs";
import { Agent as HttpAgent } from "node:http";
import type { Agent as HttpsAgent } from "node:https";
import { dialLookup } from "../../../dns/index.ts";
import { messageOf } from "../../../lib/caught.ts";
import { certificatesIn, pemText } from "../../../lib/secrets/pem.ts";
import { pemDialOptions, verifyingAgent } from "../../../trust/index.ts";
import { BackupError } from "../../errors.ts";
import type { Variables } from "../kind.ts";
import { byPlace } from "../place.ts";
import { proxyVariables } from "./proxy.ts";

export interface Agents {
  readonly httpAgent: HttpAgent;
  readonly httpsAgent: HttpsAgent;
}

/** `ca` is the PEM text of all trusted CAs. Throws BackupError InvalidConfig. */
export function httpAgents(env: Variables, ca?: string): Agents {
  const common = {
    keepAlive: true,
    // A restore reads that many segments at a time.
    maxSockets: 16,
    lookup: dialLookup,
    proxyEnv: proxyVariables(env),
  };
  const httpsAgent = verifyingAgent({ ...common, ...pemDialOptions({ ca }) });
  return { httpAgent: new HttpAgent(common), httpsAgent };
}

/** Throws BackupError InvalidConfig. */
export function readCa(file: string): string {
  let text: string;
  try {
    text = pemText(readFileSync(file));
  } catch (error) {
    throw new BackupError(
      "InvalidConfig",
      `The CA file ${file} cannot be read: ${messageOf(error)}. Nothing was done; check ` +
        byPlace({
          pod: "that caSecretRef's Secret has the key ca.crt.",
          host: "its path and permissions.",
        }),
    );
  }
  if (certificatesIn(text).length > 0) return text;
  throw new BackupError(
    "InvalidConfig",
    `The CA file ${file} holds no certificate in PEM form. Nothing was done; put one ${byPlace({ pod: "under ca.crt", host: "into it" })}.`,
  );
}
