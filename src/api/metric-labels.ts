/**
 * How /metrics, which needs no login, labels users and prefixes. With authentication on, a name gives
 * way to an *opaque label*: its HMAC under the cluster's label key (src/server/apply/DESIGN.md#the-label-key).
 */
import { createHmac } from "node:crypto";
import type { Member } from "../server/index.ts";

type NameKind = "user" | "prefix";

/** 48 bits. Two of a page's 60 names share a label once in 10^11 times. */
const digits = 12;

/** Undefined if the member shows names, or has no key yet. */
export function opaqueLabel(member: Member, kind: NameKind, name: string): string | undefined {
  const { options, authority, state } = member;
  const key = state.backend.meta.identity?.labelKey;
  if (options.metricsShowNames || !authority.enabled || !key) return undefined;
  const digest = createHmac("sha256", key).update(`${kind} ${name}`).digest("hex");
  return `${kind}-${digest.slice(0, digits)}`;
}

/** A member that is not published may be behind the entry that turned authentication on. */
export const showsNames = ({ options, authority, isPublished }: Member): boolean =>
  options.metricsShowNames === true || (isPublished && !authority.enabled);
