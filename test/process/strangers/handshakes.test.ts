// Clients without a valid certificate neither make a member or a proxy grow, nor keep others out.

import { pairs } from "./chains.ts";
import { type Nuisance, withstands } from "./trial.ts";
import { abandoned, endlessHello, halfHandshake, handshake } from "./visits.ts";

const chain = (name: string, pair: keyof typeof pairs, connections: number): Nuisance => ({
  name,
  connections,
  visit: () => handshake(pairs[pair]),
  // Parsing one of the wide certificates would take 200 ms.
  cpuMsMax: 60,
});

const wide = chain("a stranger's chain of 80 KB", "wide", 2000);
const hello = { name: "a hello and no more", connections: 4000, visit: () => halfHandshake() };

const nuisances: Nuisance[] = [
  wide,
  hello,
  chain("a chain of another CA", "wrongCa", 4000),
  chain("a chain of 300 certificates", "long", 1000),
  chain("an expired certificate with wide ones", "expired", 1000),
  chain("a revoked certificate with wide ones", "revoked", 1000),
  chain("a chain above the limit", "tooLarge", 1000),
  { name: "no certificate", connections: 2000, visit: () => handshake(undefined) },
  { name: "silence", connections: 4000, visit: () => abandoned("") },
  { name: "an endless hello", connections: 2000, visit: () => abandoned(endlessHello()) },
  {
    name: "a handshake without its last byte",
    connections: 1000,
    visit: () => halfHandshake(pairs.wide),
  },
];

for (const nuisance of nuisances) withstands({ needs: "certificate", port: "client" }, nuisance);

// All ports have the same listener.
for (const port of ["thread", "peer", "metrics", "proxy"] as const) {
  for (const nuisance of [wide, hello]) {
    withstands({ needs: "certificate", port, limitMiB: 512 }, { ...nuisance, connections: 1000 });
  }
}
