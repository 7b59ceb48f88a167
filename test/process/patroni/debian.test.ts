// The distribution's Patroni. Before 4.1.1 it demotes if a renewal's token is refused, so it needs JWTs.

import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { writeText } from "../../../rigs/tls/certificates.ts";
import { runTroubles, testOptions } from "./troubles.ts";

const tokenFlag = (folder: string): string =>
  `--auth-token=jwt,sign-method=HS256,priv-key=${writeText(folder, "jwt.key", randomUUID())},ttl=8760h`;

test("Debian's Patroni keeps its primary", testOptions, (t) =>
  runTroubles(t, { source: "debian", tokenFlag }),
);
