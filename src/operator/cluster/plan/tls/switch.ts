/**
 * Switches TLS on, off or to another issuer. It only latches settings and changes peer URLs: the
 * rolling change restarts the members. See src/operator/cluster/DESIGN.md#switching-tls.
 */

import { parsePeriod } from "../../../../lib/text/duration.ts";
import {
  hasFormed,
  type TlsPortStatus,
  type TlsSetting,
  type TlsSource,
} from "../../../types/index.ts";
import {
  askedSource,
  isSameSource,
  memberSecretName,
  noSource,
  operatorSecretName,
  peerUrl,
  portOf,
  scheme,
  sourceKey,
  type TlsSide,
  tlsOf,
} from "../../objects/index.ts";
import { type Facts, msSince, stepPlan, volumeStep, waitPlan } from "../facts.ts";
import { isUnderWay } from "../recovery/phases.ts";
import type { Plan } from "../types.ts";
import { isRolledOut, isStale } from "../update/rollout.ts";
import { provide, refusedOrder, trustBoth } from "./certificates.ts";
import {
  blocked,
  lockedOutUsers,
  missingCertificate,
  missingPassword,
  mountedCertificates,
  wrongCertificate,
} from "./checks.ts";
import { isSameSetting, nextSetting, prefersTls, settingText } from "./moves.ts";
import { faultOf } from "./secrets.ts";
import { upgradeOldMembers } from "./upgrade.ts";

const reason = "SwitchingTLS";
const sides = ["client", "peer"] as const;
const issuerOverlapDefault = "1h";

type Change = readonly [TlsSide, TlsPortStatus];

/** One write changes the record and status.tls, so the two always agree. */
function latch(f: Facts, changes: readonly Change[], message: string): Plan {
  const tls = { ...tlsOf(f.cluster) };
  const tlsPorts = { ...f.status.tlsPorts };
  for (const [side, port] of changes) {
    tls[side] = prefersTls(port) ? port.source.mode : "Disabled";
    const fields = Object.entries(port).filter(([, value]) => value !== undefined);
    tlsPorts[side] = Object.fromEntries(fields) as unknown as TlsPortStatus;
  }
  return stepPlan({ kind: "latch", set: { tls, tlsPorts } }, reason, message);
}

/** Latches the settings. Each remembers the one before it until all members have restarted. */
function move(f: Facts, moves: readonly (readonly [TlsSide, TlsSetting])[]): Plan {
  const changes = moves.map(([side, to]): Change => {
    const { stage, source, next, former, firstSource, refusedPlaintext } = portOf(f.cluster, side);
    const previous = { stage, source, ...(next && { next }), ...(former && { former }) };
    return [side, { ...to, previous, firstSource, refusedPlaintext }];
  });
  return latch(f, changes, moves.map(([side, to]) => `next, ${settingText(side, to)}`).join("; "));
}

/**
 * Follows a spec that was changed back, while some members may still have the previous setting. It
 * needs no healthy member, because the present setting may be what keeps them from answering.
 */
export function undoTlsSwitch(f: Facts): Plan | undefined {
  if (f.status.clusterToken === undefined) return undefined;
  const restart = startAnew(f);
  if (restart !== undefined) return restart;
  // A seed's cluster id depends on its peer URL.
  if (f.status.transition !== undefined && isUnderWay(f.status.transition)) return undefined;
  const moves = sides.flatMap((side) => {
    const { previous } = portOf(f.cluster, side);
    const to = previous && nextSetting(f.cluster, side);
    if (previous === undefined || to === undefined || !isSameSetting(to, previous)) return [];
    const locksOut = losesIdentity(f, side, to) && missingPassword(f) !== undefined;
    return locksOut ? [] : [[side, to] as const];
  });
  return moves.length === 0 ? undefined : move(f, moves);
}

/** Takes the spec's source without a switch, if there are no working certificates to keep. */
function startAnew(f: Facts): Plan | undefined {
  const isEmpty = !hasFormed(f.status) && f.members.every((m) => m.volume === undefined);
  for (const side of sides) {
    const port = portOf(f.cluster, side);
    const asked = askedSource(f.cluster, side);
    if (asked === undefined || isSameSource(asked, port.source)) continue;
    if (!isEmpty && !(asked.mode === "CertManager" && hasFailedIssuer(f, side))) continue;
    const stage = asked.mode === "Disabled" ? "Plain" : isEmpty ? "TLS" : port.stage;
    const firstSource = port.firstSource ?? sourceKey(asked);
    const refusedPlaintext = isEmpty ? stage === "TLS" : port.refusedPlaintext;
    const to = { stage, source: stage === "Plain" ? noSource : asked } as const;
    // The Certificates keep their names, so running members load the new files without a restart.
    const isKept = !isEmpty && firstSource === sourceKey(port.source);
    const names = isKept ? sourceKey(asked) : firstSource;
    const change: Change = [side, { ...to, firstSource: names, refusedPlaintext }];
    return latch(f, [change], settingText(side, to));
  }
  return undefined;
}

/** The issuer has not provided or renewed a certificate that the cluster needs. */
function hasFailedIssuer(f: Facts, side: TlsSide): boolean {
  const { source, next, former, previous } = portOf(f.cluster, side);
  if (source.mode !== "CertManager" || (next ?? former ?? previous) !== undefined) return false;
  const own = side === "client" ? [operatorSecretName(f.cluster)] : [];
  return [memberSecretName(f.cluster, side), ...own].some((name) => faultOf(f, name) !== undefined);
}

/** The last stage. It takes the next step once all members are healthy and have the present setting. */
export function switchTls(f: Facts): Plan | undefined {
  const isWhole = f.strangers.length === 0 && !f.voters.some((m) => isStale(f, m));
  if (f.status.transition !== undefined && isUnderWay(f.status.transition)) return undefined;
  if (!isWhole || !isRolledOut(f)) return undefined;
  const finishing = changePeerUrls(f) ?? settle(f);
  if (finishing !== undefined) return finishing;
  const wanted = sides.flatMap((side) => {
    const to = nextSetting(f.cluster, side);
    return to === undefined ? [] : [{ side, to, first: prepare(f, side, to) }];
  });
  const step = wanted.find(({ first }) => first?.step !== undefined);
  if (step !== undefined) return step.first;
  // Both ports move together, to share the restarts. Only the client port's overlap is not awaited.
  const held = wanted.find(({ first }) => first !== undefined);
  if (held !== undefined) return held.first;
  const due = wanted.filter(({ side, to }) => overlapLeftMs(f, side, to) <= 0);
  if (due.length > 0)
    return move(
      f,
      due.map(({ side, to }) => [side, to] as const),
    );
  return wanted[0] && awaitApplications(f, wanted[0].to);
}

/** Changes the peer URLs one by one. The volumes say meanwhile that they may have either scheme. */
function changePeerUrls(f: Facts): Plan | undefined {
  const port = portOf(f.cluster, "peer");
  if (port.previous === undefined) return undefined;
  const behind = f.voters.find((m) => m.peer?.peerUrl !== peerUrl(f.cluster, m.name));
  const recorded = behind === undefined ? scheme(f.cluster, "peer") : "both";
  for (const { volume } of f.voters) {
    if (volume === undefined || volume.peerScheme === recorded) continue;
    if (behind === undefined && prefersTls(port) === prefersTls(port.previous)) continue;
    const step = volumeStep(volume.name, volume.uid, { kind: "peerScheme", scheme: recorded });
    return stepPlan(step, reason, `recording the scheme of the peer URLs on ${volume.name}`);
  }
  if (behind?.peer === undefined) return undefined;
  const url = peerUrl(f.cluster, behind.name);
  const step = {
    kind: "memberUpdate",
    member: behind.name,
    id: behind.peer.id,
    peerUrl: url,
  } as const;
  return stepPlan(step, reason, `changing the peer URL of ${behind.name} to ${url}`);
}

/** Records that all members have the present setting. From then on, going back is a step like any other. */
function settle(f: Facts): Plan | undefined {
  const changes = sides.flatMap((side): Change[] => {
    const { previous, ...port } = portOf(f.cluster, side);
    if (previous === undefined) return [];
    const refusedPlaintext =
      port.stage === "TLS" || (port.stage !== "Plain" && port.refusedPlaintext);
    return [[side, { ...port, since: f.context.now, refusedPlaintext }]];
  });
  if (changes.length === 0) return undefined;
  return latch(f, changes, changes.map(([side, port]) => settingText(side, port)).join("; "));
}

/** Whether the operator would stop using its client certificate. */
const losesIdentity = (f: Facts, side: TlsSide, to: TlsSetting): boolean =>
  side === "client" && prefersTls(portOf(f.cluster, side)) && !prefersTls(to);

/** What has to happen before the port may take this setting. Undefined if nothing. */
function prepare(f: Facts, side: TlsSide, to: TlsSetting): Plan | undefined {
  const port = portOf(f.cluster, side);
  const users = side === "client" ? blocked(lockedOutUsers(f, to)) : undefined;
  if (users !== undefined) return users;
  if (to.stage !== port.stage && to.stage.startsWith("Both")) {
    const isTurningOff = side === "client" && askedSource(f.cluster, side)?.mode === "Disabled";
    const needsPassword = isTurningOff || losesIdentity(f, side, to);
    const refusal = upgradeOldMembers(f) ?? blocked(needsPassword ? missingPassword(f) : undefined);
    if (refusal !== undefined) return refusal;
    const silent = f.voters.find((m) => m.probe?.clientPort === undefined);
    if (silent !== undefined) {
      const message = `waiting for ${silent.name} to report that it can accept plain text and TLS together. If it runs Quoin 0.1, upgrade it`;
      return waitPlan(reason, message);
    }
  }
  if (to.stage === "Plain") return blocked(mountedCertificates(f, side));
  const added = to.next ?? (port.stage === "Plain" ? to.source : undefined);
  if (added !== undefined) return introduce(f, side, added);
  const startsUsing = prefersTls(to) && !(prefersTls(port) && isSameSource(port.source, to.source));
  return startsUsing ? check(f, side, to.source) : undefined;
}

/** Gets the certificates of a new source before any member restarts for it. */
function introduce(f: Facts, side: TlsSide, source: TlsSource): Plan | undefined {
  const port = portOf(f.cluster, side);
  if (port.pending === undefined) {
    const firstSource = port.firstSource ?? sourceKey(source);
    const message = `preparing the certificates of mode ${source.mode} for the ${side} port`;
    return latch(f, [[side, { ...port, pending: source, firstSource }]], message);
  }
  const issuing = provide(f, side, source) ?? check(f, side, source);
  return issuing ?? (port.stage === "Plain" ? undefined : trustBoth(f, side, source));
}

function check(f: Facts, side: TlsSide, source: TlsSource): Plan | undefined {
  const refused = refusedOrder(f, side, source);
  if (refused !== undefined) return blocked(refused);
  const missing = missingCertificate(f, side, source);
  if (missing !== undefined && source.mode === "CertManager") {
    return waitPlan("WaitingForCertificates", `waiting for cert-manager: ${missing}`);
  }
  const fault = missing ?? wrongCertificate(f, side, source);
  return blocked(fault && `${fault}. The switch of TLS continues once this is corrected`);
}

/** Whether applications may still hold certificates of the source that would lose its trust. */
const dropsFormer = (f: Facts, side: TlsSide, to: TlsSetting): boolean =>
  side === "client" && portOf(f.cluster, side).former !== undefined && to.former === undefined;

/** The time that applications still get to load the new CA, or their new certificate. */
function overlapLeftMs(f: Facts, side: TlsSide, to: TlsSetting): number {
  const { next, since } = portOf(f.cluster, side);
  const startsSigning = side === "client" && next !== undefined && to.former !== undefined;
  if (!startsSigning && !dropsFormer(f, side, to)) return 0;
  const overlap = f.cluster.spec.tls?.client?.issuerOverlap ?? issuerOverlapDefault;
  return (parsePeriod(overlap) ?? 0) - msSince(f, since);
}

function awaitApplications(f: Facts, to: TlsSetting): Plan {
  const leftMs = overlapLeftMs(f, "client", to);
  const until = new Date(Date.parse(f.context.now) + leftMs).toISOString();
  const what = to.former === undefined ? "their new certificate" : "the new ca.crt";
  const message = `applications have until ${until} to load ${what} (spec.tls.client.issuerOverlap). Restart those that read their files only at startup`;
  return { ...waitPlan(reason, message, Math.min(leftMs, 15_000)), isScheduled: true };
}
