// A case is a list of oddities.

import { seededRandom } from "../../../../rigs/random.ts";
import { oddCertificates } from "./odd-certificates.ts";
import { oddChains, onlyGoAccepts } from "./odd-chains.ts";
import { oddFiles } from "./odd-files.ts";
import { oddAccess, oddHosts } from "./odd-names.ts";
import type { Oddity } from "./setup.ts";

export type Case = readonly Oddity[];

const oddities = [...oddCertificates, ...oddChains, ...oddHosts, ...oddAccess, ...oddFiles];

const separator = " + ";

export const nameOf = (drawn: Case): string => drawn.map(({ name }) => name).join(separator);

export function caseNamed(text: string): Case {
  return text.split(separator).map((name) => {
    const oddity = oddities.find((it) => it.name === name);
    if (oddity === undefined) throw new Error(`no oddity is called ${JSON.stringify(name)}`);
    return oddity;
  });
}

/** Each oddity twice: for OpenSSL to judge, and for the check that follows OpenSSL's no. */
export const singleCases: readonly Case[] = oddities.flatMap((it) => [[it], [it, onlyGoAccepts]]);

/** Most cases get several oddities of the chain, and at most one of each other kind. */
export function drawCase(seed: number): Case {
  const { below } = seededRandom(seed);
  const oneIn = (n: number, from: readonly Oddity[]): Oddity[] =>
    below(n) === 0 ? [from[below(from.length)]!] : [];
  const ofChain = [
    ...oneIn(1, oddCertificates),
    ...oneIn(2, oddCertificates),
    ...oneIn(2, oddChains),
    ...oneIn(4, oddChains),
  ];
  // Name constraints are written for the ordinary host.
  const hasConstraints = ofChain.some(({ difference }) => difference === "constraints");
  const drawn = [
    ...(hasConstraints ? [] : oneIn(4, oddHosts)),
    ...ofChain,
    ...oneIn(6, oddAccess),
    ...oneIn(4, oddFiles),
    ...oneIn(2, [onlyGoAccepts]),
  ];
  return withoutRace([...new Set(drawn)]);
}

/**
 * OpenSSL accepts a trusted leaf although a presented extension is malformed, but leaves an error behind.
 * That ends some of the release's connections, so the release has no fixed answer for such a case.
 */
function withoutRace(drawn: Case): Case {
  if (!drawn.some(({ name }) => /^leaf.* trusted$/.test(name))) return drawn;
  return drawn.filter(
    ({ name }) => !/^\w+: (malformed|a number among|empty key usage|negative path)/.test(name),
  );
}
