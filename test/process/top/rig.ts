// Runs `quoin top` and `cap`, and the plugin's, against real members.

import assert from "node:assert/strict";
import { connect } from "node:net";
import { execute } from "../../../rigs/commands.ts";
import type { Member } from "../../../rigs/members/member.ts";
import { launchers } from "../../../rigs/programs.ts";
import { createClock } from "../../../src/io/index.ts";
import {
  labelComponent,
  labelMember,
  labelToken,
} from "../../../src/operator/cluster/objects/index.ts";
import type { KubeApi, Resource } from "../../../src/operator/runtime/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";

export const patience = { ETCDCTL_COMMAND_TIMEOUT: "60s", ETCDCTL_DIAL_TIMEOUT: "30s" };
/** All that a member keeps, so that no result depends on how long a test takes. */
export const wholeSpan = "--span=15m";

/** `output` has stderr too. */
export async function runQuoin(line: string | string[], env: NodeJS.ProcessEnv, code = 0) {
  const words = typeof line === "string" ? line.split(" ") : line;
  const result = await execute([`${launchers}/quoin`, ...words], { ...patience, ...env });
  assert.equal(result.code, code, `${words.join(" ")}\n${result.output}`);
  return result;
}

export function topOf({ stdout }: { readonly stdout: string }) {
  const rows = stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const { members, missing, listProblem } = rows.pop().summary;
  const names = (all: { name: string }[]): string => all.map(({ name }) => name).join(" ");
  return { rows, answered: names(members), missing: names(missing), listProblem };
}

/**
 * The plugin, for an EtcdCluster `orders` whose pods are these members. Only Kubernetes is simulated.
 * Every Secret has the fields of `secret`.
 */
export async function runKubectl(
  line: string,
  members: readonly Member[],
  secret: Readonly<Record<string, string>>,
  code = 0,
) {
  const running = { containerStatuses: [{ name: "quoin", state: { running: {} } }] };
  const items = members.map(({ name }) => ({
    metadata: {
      name,
      labels: { [labelComponent]: "member", [labelMember]: name, [labelToken]: "t" },
    },
    status: running,
  }));
  const cluster = {
    metadata: { name: "orders", namespace: "ns" },
    spec: { replicas: 3, storage: { size: "1Gi" }, auth: { secretRef: { name: "root" } } },
    status: { clusterToken: "t", tls: { client: "Operator", peer: "Operator" } },
  };
  const data = Object.fromEntries(Object.entries(secret).map(([key, text]) => [key, btoa(text)]));
  const api = {
    get: async ({ kind }: Resource) => (kind === "Secret" ? { data } : cluster),
    list: async () => ({ items }),
    close: () => undefined,
  } as unknown as KubeApi;
  const dial = async (_namespace: string, pod: string) => {
    const { endpoint } = members.find(({ name }) => name === pod) as Member;
    return connect(Number(new URL(endpoint).port), "127.0.0.1");
  };
  const result = { stdout: "", stderr: "" };
  const ended = await runPlugin(line.split(" "), {
    clock: createClock(),
    stdout: (text) => (result.stdout += text),
    stderr: (text) => (result.stderr += text),
    signal: new AbortController().signal,
    connect: () => ({ api, namespace: "ns", dial }),
  });
  assert.equal(ended, code, `${line}\n${result.stdout}${result.stderr}`);
  return result;
}
