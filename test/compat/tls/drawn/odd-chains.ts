// Oddities of which certificates are presented and trusted.

import { integer } from "../../../../rigs/tls/der.ts";
import { type Certificate, inDays, newAuthority } from "./certificate.ts";
import type { Oddity, Setup } from "./setup.ts";

/** The same name and key in another certificate. */
const reissued = (cert: Certificate, changes: Partial<Certificate> = {}): Certificate => ({
  ...cert,
  serial: integer("77"),
  extensions: { ...cert.extensions },
  ...changes,
});

const namesake = (cert: Certificate): Certificate =>
  reissued(cert, { key: { owner: "namesake", type: "P-256" } });

const strangers = (count: number): Certificate[] =>
  Array.from({ length: count }, (_, n) => newAuthority(`stranger ${n}`));

const expired = { notAfter: inDays(-1) };

/** OpenSSL refuses the chain, for a reason that Go ignores. */
export const onlyGoAccepts: Oddity = {
  name: "a Netscape type that OpenSSL refuses",
  aspect: "chain",
  apply({ leaf }) {
    leaf.extensions.netscapeType = { value: Buffer.of(0x03, 0x02, 0x00, 0x20) };
  },
};

function trustAlso(setup: Setup, cert: Certificate): void {
  setup.trusted = [cert, ...setup.trusted];
}

function presentAlso(setup: Setup, ...certs: Certificate[]): void {
  setup.presented = [...certs, ...setup.presented];
}

const shapes: Record<string, (setup: Setup) => unknown> = {
  "TLS 1.2": (setup) => Object.assign(setup, { maxVersion: "TLSv1.2" }),
  "two intermediates": (setup) => [setup.intermediate, setup.addIntermediate("second")],
  "intermediates in reverse": (setup) => {
    setup.addIntermediate("upper");
    setup.addIntermediate("lower");
    setup.presented.reverse();
  },
  "intermediate twice": (setup) => presentAlso(setup, setup.intermediate),
  "intermediate missing": (setup) => {
    const { intermediate } = setup;
    setup.presented = setup.presented.filter((cert) => cert !== intermediate);
  },
  "expired copy of the intermediate": (setup) =>
    presentAlso(setup, reissued(setup.intermediate, expired)),
  "namesake of the intermediate": (setup) => presentAlso(setup, namesake(setup.intermediate)),
  "self-signed copy of the intermediate": (setup) =>
    presentAlso(setup, reissued(setup.intermediate, { issuer: undefined })),
  "root presented": (setup) => setup.presented.push(setup.root),
  "stranger presented": (setup) => presentAlso(setup, ...strangers(1)),
  "malformed stranger presented": (setup) =>
    presentAlso(setup, { ...newAuthority("malformed"), serial: Buffer.of(0x02, 1, 0x81) }),
  "leaf signs itself": (setup) => Object.assign(setup.leaf, { issuer: undefined }),
  "leaf trusted": (setup) => Object.assign(setup, { trusted: [setup.leaf] }),
  "leaf signs itself, and is trusted": (setup) => {
    setup.leaf.issuer = undefined;
    trustAlso(setup, setup.leaf);
  },
  "leaf is a copy of the root": ({ leaf, root }) =>
    Object.assign(leaf, { subject: root.subject, key: root.key, alternativeNames: [] }),
  "only the intermediate trusted": (setup) =>
    Object.assign(setup, { trusted: [setup.intermediate] }),
  "intermediate also trusted": (setup) => trustAlso(setup, setup.intermediate),
  "only a stranger trusted": (setup) => Object.assign(setup, { trusted: strangers(1) }),
  "only the root's namesake trusted": (setup) =>
    Object.assign(setup, { trusted: [namesake(setup.root)] }),
  "root presented, and its namesake trusted": (setup) => {
    setup.presented.push(setup.root);
    setup.trusted = [namesake(setup.root)];
  },
  "stranger also trusted": (setup) => trustAlso(setup, newAuthority("stranger")),
  "root's namesake also trusted": (setup) => trustAlso(setup, namesake(setup.root)),
  "expired copy of the root also trusted": (setup) =>
    trustAlso(setup, reissued(setup.root, expired)),
  "root renewed": (setup) => Object.assign(setup, { trusted: [reissued(setup.root)] }),
  "root cross-signed by the trusted CA": (setup) => {
    const older = newAuthority("older root");
    setup.presented.push(reissued(setup.root, { issuer: older }));
    setup.trusted = [older];
  },
  "two roots sign each other": (setup) => {
    const other = newAuthority("other root", setup.root);
    setup.presented.push(reissued(setup.root, { issuer: other }), other);
  },
  "root has a new key": (setup) => {
    setup.intermediate.subject = setup.root.subject;
  },
};

const tooLong: Record<string, (setup: Setup) => unknown> = {
  "16 strangers presented": (setup) => presentAlso(setup, ...strangers(16)),
  // They make 125 paths, of which the last is valid.
  "four expired copies of three intermediates": (setup) => {
    const { intermediate } = setup;
    const chain = [intermediate, setup.addIntermediate("second"), setup.addIntermediate("third")];
    const copies = chain.flatMap((ca) => Array.from({ length: 4 }, () => reissued(ca, expired)));
    presentAlso(setup, ...copies);
  },
};

export const oddChains: Oddity[] = [
  onlyGoAccepts,
  ...Object.entries(shapes).map(([name, apply]): Oddity => ({ name, aspect: "chain", apply })),
  ...Object.entries(tooLong).map(
    ([name, apply]): Oddity => ({ name, aspect: "chain", difference: "longChain", apply }),
  ),
];
