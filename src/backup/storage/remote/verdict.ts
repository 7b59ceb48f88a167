/** Judges the failures that all remote storages share: of the network, of TLS and of a proxy. */

import { messageOf } from "../../../lib/caught.ts";
import { refusedCode } from "../../../lib/network/connection-failure.ts";
import { type BackupError, codeOf } from "../../errors.ts";
import { byPlace } from "../place.ts";

/**
 * How a failure is reported: its code, whether a retry may help, and what the user should check.
 */
export interface Verdict {
  readonly code: BackupError["code"];
  readonly transient: boolean;
  readonly advice: string;
}

export const verdict = (code: Verdict["code"], advice: string, transient = false): Verdict => ({
  code,
  transient,
  advice,
});

const networkCodes = new Set([
  "EAI_AGAIN",
  "ECONNABORTED",
  "ECONNREFUSED",
  "ECONNRESET",
  "EHOSTDOWN",
  "EHOSTUNREACH",
  "ENETDOWN",
  "ENETUNREACH",
  "ENOTFOUND",
  "EPIPE",
  "ETIMEDOUT",
  "ERR_STREAM_PREMATURE_CLOSE",
  "HPE_INVALID_CONSTANT",
  // Google's library gives this code when its own time limit ends a request.
  "TimeoutError",
]);
const certificateCodes =
  /^(CERT_|ERR_TLS_CERT|SELF_SIGNED|DEPTH_ZERO|UNABLE_TO_|HOSTNAME_MISMATCH|INVALID_CA)/;

export const unreachable = verdict(
  "DestinationUnreachable",
  "Check that the endpoint is right, and that it is up and reachable from this pod or machine, also " +
    "through a proxy if one is set.",
  true,
);

const isBusy = (status: number): boolean => status === 429 || (status >= 500 && status !== 501);

/** `status` is that of the HTTP response, if there was one. Undefined for other failures. */
export function networkVerdict(error: unknown, status?: number): Verdict | undefined {
  const code = codeOf(error) ?? "";
  if (code === "ERR_PROXY_TUNNEL" || status === 407) {
    // Google's and Azure's libraries keep the proxy's status only in the message.
    const [, quoted] = /HTTP\/1\.[01] (\d{3})/.exec(messageOf(error)) ?? [];
    const refusal =
      status ??
      (error as { readonly statusCode?: number }).statusCode ??
      (quoted ? Number(quoted) : undefined);
    return verdict(
      "DestinationUnreachable",
      "The proxy did not pass the request on. Check the address, user and password in HTTPS_PROXY or " +
        "HTTP_PROXY and the proxy's rules, or add the endpoint's host to NO_PROXY.",
      refusal === undefined || isBusy(refusal),
    );
  }
  if (code === refusedCode || certificateCodes.test(code)) {
    const place = byPlace({
      pod: "the Secret of caSecretRef",
      host: "the file of --s3-ca-file, --gcs-ca-file or --azure-ca-file",
    });
    return verdict(
      "DestinationUnreachable",
      `The endpoint's certificate is not trusted: put its CA into ${place}, and check ` +
        "that the certificate names the endpoint's host.",
    );
  }
  if (code === "EPROTO" || code === "ERR_SSL_WRONG_VERSION_NUMBER") {
    return verdict("DestinationUnreachable", "Check whether the endpoint is http:// or https://.");
  }
  return isBusy(status ?? 0) || networkCodes.has(code) ? unreachable : undefined;
}
