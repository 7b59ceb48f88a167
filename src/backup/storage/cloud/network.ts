/** The connections to a cloud's storage and to its token service. */

import type { Agent } from "node:http";
import { defaultCas } from "../../../trust/index.ts";
import type { Variables } from "../kind.ts";
import { httpAgents, readCa } from "../remote/agents.ts";

export function connections(
  caFile: string | undefined,
  env: Variables,
): { agentFor(url: URL): Agent; close(): void } {
  // The token service keeps its public certificate if the storage has a private one.
  const ca = caFile === undefined ? undefined : [...defaultCas(), readCa(caFile)].join("\n");
  const { httpAgent, httpsAgent } = httpAgents(env, ca);
  return {
    agentFor: (url) => (url.protocol === "http:" ? httpAgent : httpsAgent),
    close() {
      httpAgent.destroy();
      httpsAgent.destroy();
    },
  };
}
