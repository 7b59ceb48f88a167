/** What the stories about epochs share. */

import { consentFor } from "../../../src/operator/types/index.ts";
import { type Side, sides } from "./bucket.ts";
import { manifest, Pair } from "./pair.ts";

const [a, b] = sides;

export async function started(replicas = 1): Promise<Pair> {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, { replicas, ...manifest(a) });
  await pair.assertServedBy(a);
  pair.hasConsent = true;
  return pair;
}

/** `a` serves without an epoch, as earlier operators have allowed with an image from before claims. */
export async function startedWithoutClaims(): Promise<Pair> {
  const pair = new Pair();
  for (const side of sides) pair.apply(side, { replicas: 1, ...manifest(a) });
  pair.site(b).knowsEpochs = false;
  await pair.assertServedBy(a);
  pair.hasConsent = true;
  for (const key of [...pair.bucket.objects.keys()])
    if (key.includes("_pairs/")) pair.bucket.objects.delete(key);
  pair.site(a).dropClaims();
  await pair.settle();
  return pair;
}

/** Only the standby gets the edit, as from the plugin. */
export async function promote(pair: Pair, action: "promote" | "force" = "force"): Promise<void> {
  pair.apply(b, manifest(b, { consent: consentFor(action, pair.site(b).cluster) }));
  await pair.settle();
}

export const serving = (pair: Pair): Side[] => sides.filter((side) => pair.sites.get(side)?.serves);

export const severityOf = (pair: Pair, side: Side, reason: string): string | undefined =>
  pair.site(side).cluster.status?.problems?.find((it) => it.reason === reason)?.severity;
