/**
 * The order of the settings that a port passes through. See
 * src/operator/cluster/plan/tls/DESIGN.md#switching-tls.
 *
 * Members restart one at a time, so members with two neighbouring settings must be able to reach
 * each other. For example, a port cannot go from Plain straight to TLS: the first member to restart
 * would refuse the others. It passes BothPreferPlain, where it accepts TLS but the URLs are still
 * http, and BothPreferTLS, where the URLs are https but it still accepts plain text.
 *
 * A change of the issuer from A to B works alike. The members first trust B too (`next`), then
 * present B's certificates and still trust A (`former`), and at last drop A.
 */

import type { EtcdCluster, TlsSetting, TlsSource, TlsStage } from "../../../types/index.ts";
import {
  certificateSource,
  certificateSourceInSpec,
  hasTls,
  isSameSource,
  noSource,
  portOf,
  type TlsPortName,
} from "../../objects/index.ts";

const stages: readonly TlsStage[] = ["Plain", "BothPreferPlain", "BothPreferTLS", "TLS"];

/** Without a mode in the spec, the one that clients or peers use now stays. */
const wantedSource = (cluster: EtcdCluster, portName: TlsPortName): TlsSource =>
  certificateSourceInSpec(cluster, portName) ??
  (hasTls(cluster, portName) ? certificateSource(cluster, portName) : noSource);

/**
 * Without `allowPlaintext`, the client port goes on accepting or refusing plain text as it does now.
 * A switch from plain text does not begin without that field (checks.ts).
 */
function wantedStage(cluster: EtcdCluster, portName: TlsPortName): TlsStage {
  if (wantedSource(cluster, portName).mode === "Disabled") return "Plain";
  if (portName === "peer") return "TLS";
  const { refusedPlaintext } = portOf(cluster, portName);
  return (cluster.spec.tls?.client?.allowPlaintext ?? !refusedPlaintext) ? "BothPreferTLS" : "TLS";
}

/**
 * The next setting on the way to the spec. Its `source` is where the certificates come from: the
 * operator's CA, a cert-manager issuer, or the user's Secrets. Undefined if the port is as
 * specified.
 */
export function nextSetting(cluster: EtcdCluster, portName: TlsPortName): TlsSetting | undefined {
  const { stage, source, next, former } = portOf(cluster, portName);
  const wanted = wantedSource(cluster, portName);
  const other = next ?? former;
  if (other !== undefined) {
    return isSameSource(wanted, other)
      ? { stage, source: other, former: source }
      : { stage, source };
  }
  const wantsOtherSource = wanted.mode !== "Disabled" && !isSameSource(wanted, source);
  if (wantsOtherSource && stage === "Plain") return { stage: "BothPreferPlain", source: wanted };
  // Nobody uses these certificates yet, so they need no overlap with others.
  if (wantsOtherSource && stage === "BothPreferPlain") return { stage: "Plain", source: noSource };
  if (wantsOtherSource) return { stage, source, next: wanted };
  const at = stages.indexOf(stage);
  const to = stages[at + Math.sign(stages.indexOf(wantedStage(cluster, portName)) - at)] ?? stage;
  if (to === stage) return undefined;
  return { stage: to, source: to === "Plain" ? noSource : source };
}

/** Whether members run alike with both settings. */
export const isSameSetting = (a: TlsSetting, b: TlsSetting): boolean =>
  a.stage === b.stage &&
  isSameSource(a.source, b.source) &&
  isSameSource(a.next ?? a.former, b.next ?? b.former);

/** Whether the members' URLs have the scheme https. */
export const prefersTls = ({ stage }: TlsSetting): boolean =>
  stage === "BothPreferTLS" || stage === "TLS";

/** For messages, such as "the peer port accepts only TLS". */
export function settingText(
  portName: TlsPortName,
  { stage, source, next, former }: TlsSetting,
): string {
  const port = `the ${portName} port`;
  if (next) return `${port} also trusts ${sourceText(next)}`;
  if (former)
    return `${port} has certificates of ${sourceText(source)}, and still trusts ${sourceText(former)}`;
  if (stage === "Plain") return `${port} accepts only plain text`;
  if (stage === "TLS") return `${port} accepts only TLS, from ${sourceText(source)}`;
  const scheme = stage === "BothPreferTLS" ? "https" : "http";
  return `${port} accepts plain text and TLS from ${sourceText(source)}, and its URLs use ${scheme}`;
}

function sourceText({ mode, issuerRef }: TlsSource): string {
  if (issuerRef !== undefined) return `${issuerRef.kind ?? "Issuer"} ${issuerRef.name}`;
  return mode === "Operator" ? "the operator's authority" : "the given Secrets";
}
