/** `quoin operator --check` verifies that an installation works. `helm test` runs it. */

import { messageOf } from "../lib/caught.ts";
import { type Clock, pause } from "../ports/index.ts";
import {
  checkNamespaces,
  findOutdated,
  outdatedMessage,
  ownResources,
} from "./definitions/check.ts";
import type { OperatorOptions } from "./options.ts";
import { type KubeApi, KubeError, type Resource } from "./runtime/index.ts";
import { type KubeObject, resources } from "./types/index.ts";

/** How long a new installation may take to pass all checks. */
const waitMsMax = 60_000;

interface CheckPorts {
  readonly api: KubeApi;
  readonly clock: Clock;
  readonly stdout: (text: string) => void;
  readonly signal: AbortSignal;
}

type Lease = KubeObject<{ readonly holderIdentity?: string }>;

/**
 * Checks that Quoin's resources are readable in every watched namespace, that no CRD is
 * outdated, and that an operator renews the leader's Lease. Prints one line for each check. Resolves to
 * 0 if all pass within a minute, else to 1.
 */
export async function checkInstallation(
  options: OperatorOptions,
  { api, clock, stdout, signal }: CheckPorts,
): Promise<number> {
  const deadlineMs = clock.nowMs() + waitMsMax;
  const leader = leaderCheck(options, api);
  for (;;) {
    const findings = await runChecks(options, api, leader);
    const isPassing = findings.every((it) => it.ok);
    if (isPassing || signal.aborted || clock.nowMs() >= deadlineMs) {
      for (const { ok, text } of findings)
        stdout(`${ok ? "ok     " : "FAILED "} ${text.replaceAll("\n", "\n        ")}\n`);
      return isPassing ? 0 : 1;
    }
    await pause(clock, 1000, signal);
  }
}

interface Finding {
  readonly ok: boolean;
  readonly text: string;
}

async function runChecks(
  options: OperatorOptions,
  api: KubeApi,
  leader: () => Promise<string>,
): Promise<Finding[]> {
  const { watchNamespaces } = options;
  const namespaces = watchNamespaces.length > 0 ? watchNamespaces : [undefined];
  const lists = namespaces.flatMap((namespace) =>
    ownResources.map(async (resource) => {
      const what = `${resource.plural} in ${namespace ?? "all namespaces"}`;
      const { items } = await api.list(resource, { namespace }).catch(nameMissing(resource));
      return `${what} can be read (${items.length} found)`;
    }),
  );
  return Promise.all([...lists, checkDefinitions(options, api), leader()].map(toFinding));
}

async function checkDefinitions(options: OperatorOptions, api: KubeApi): Promise<string> {
  const outdated = await findOutdated(api, checkNamespaces(options));
  if (outdated.length > 0) throw new Error(outdatedMessage(outdated));
  return "the definitions have every field of this operator's";
}

/** Adds the CRD's name to a 404, because the API server's message does not have it. */
const nameMissing =
  ({ plural, group }: Resource) =>
  (error: unknown): never => {
    if (!(error instanceof KubeError) || error.status !== 404) throw error;
    // A missing namespace gives 404 too.
    if (error.message.includes('namespaces "')) throw error;
    throw new Error(
      `definition ${plural}.${group} is missing: apply crds/${group}_${plural}.yaml, or helm upgrade with crds.install=true`,
    );
  };

async function toFinding(finding: Promise<string>): Promise<Finding> {
  try {
    return { ok: true, text: await finding };
  } catch (error) {
    return { ok: false, text: messageOf(error) };
  }
}

/**
 * Reports the leader only after the Lease has changed since the first call. A dead operator stays
 * in the Lease for a while, and the Lease's times come from another machine's clock.
 */
function leaderCheck(options: OperatorOptions, api: KubeApi): () => Promise<string> {
  const { leaderElectionNamespace: namespace, leaderElectionName: name } = options;
  const lease = `Lease ${namespace}/${name}`;
  let seen: string | undefined;
  return async () => {
    const { metadata, spec } = await api.get<Lease>(resources.leases, namespace, name);
    const holder = spec?.holderIdentity ?? "";
    if (holder === "") throw new Error(`${lease}: no operator leads`);
    seen ??= metadata.resourceVersion;
    if (seen === metadata.resourceVersion) {
      throw new Error(`${lease}: ${holder} has not renewed it since this check began`);
    }
    return `${holder} leads (${lease})`;
  };
}
