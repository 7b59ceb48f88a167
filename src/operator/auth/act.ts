/** Takes the steps of a plan, and writes the status of users and roles. */

import { isDeepStrictEqual } from "node:util";
import { assert, assertNever } from "../../lib/assert.ts";
import { quoted } from "../../lib/text/quoted.ts";
import { issueLeaf } from "../../pki/index.ts";
import { textOf } from "../cluster/observe/index.ts";
import type { AuthSession, Grant } from "../etcd/index.ts";
import type { ControllerOptions } from "../reconcile.ts";
import { orUndefined, timeText } from "../runtime/index.ts";
import {
  type EtcdRole,
  type EtcdUser,
  render,
  resourceOf,
  resources,
  summaryConditions,
  type UserSummary,
} from "../types/index.ts";
import type { AuthMemory } from "./memory.ts";
import { encodeFields } from "./objects.ts";
import type { AuthStep } from "./plan/types.ts";

/** Certificates are backdated to allow for clock skew. */
const backdateMs = 300_000;

/** `session` is the connection to a member, and is absent if no member was read. */
interface AuthActContext extends Pick<ControllerOptions, "api" | "clock"> {
  readonly session: AuthSession | undefined;
  readonly memory: AuthMemory;
  readonly signal: AbortSignal;
}

/** Throws KubeError or RpcError. A Secret is written only if it still has the observed version. */
export async function takeStep(step: AuthStep, context: AuthActContext): Promise<void> {
  if (step.kind === "applyCertificate") {
    await context.api.apply(resources.certificates, step.object, {
      force: true,
      signal: context.signal,
    });
    return;
  }
  if (step.kind === "writeSecret") {
    const data = {
      ...step.object.data,
      ...(step.issue && issue(step.issue, context.clock.wallMs())),
    };
    const object = { ...step.object, data };
    if (object.metadata.uid === undefined)
      await context.api.create(resources.secrets, object, context.signal);
    else await context.api.replace(resources.secrets, object, context.signal);
    return;
  }
  assert(context.session !== undefined, "a step is decided from a live read");
  // The change makes the cached users and roles outdated.
  context.memory.forgetStored();
  await context.session.change(step, context.signal);
  if ((step.kind === "addUser" || step.kind === "setPassword") && step.password !== undefined) {
    context.memory.confirmPassword(
      { name: step.user, password: step.password },
      context.clock.nowMs(),
    );
  }
}

function issue(
  request: NonNullable<Extract<AuthStep, { kind: "writeSecret" }>["issue"]>,
  nowMs: number,
): Record<string, string> {
  const { authority, commonName, durationMs } = request;
  const signer = { cert: textOf(authority, "tls.crt"), key: textOf(authority, "tls.key") };
  const times = { notBefore: new Date(nowMs - backdateMs), notAfter: new Date(nowMs + durationMs) };
  const { cert, key } = issueLeaf(signer, { ...times, commonName, hosts: [], usages: ["client"] });
  return encodeFields({ "tls.crt": cert, "tls.key": key });
}

/** For logs, Events and messages. It never contains a password or a key. */
export function describeStep(step: AuthStep): string {
  switch (step.kind) {
    case "enable":
      return "enabling authentication";
    case "disable":
      return "disabling authentication";
    case "addRole":
      return `creating role ${quoted(step.role)}`;
    case "deleteRole":
      return `deleting role ${quoted(step.role)}`;
    case "grant":
      return `granting ${step.grant.access} on ${rangeText(step.grant)} to role ${quoted(step.role)}`;
    case "revoke":
      return `revoking ${rangeText(step.grant)} from role ${quoted(step.role)}`;
    case "addUser":
      return `creating user ${quoted(step.user)}`;
    case "deleteUser":
      return `deleting user ${quoted(step.user)}`;
    case "setPassword":
      return `setting the password of user ${quoted(step.user)}`;
    case "grantRole":
      return `granting role ${quoted(step.role)} to user ${quoted(step.user)}`;
    case "revokeRole":
      return `revoking role ${quoted(step.role)} from user ${quoted(step.user)}`;
    case "applyCertificate":
      return `applying Certificate ${step.object.metadata.name}`;
    case "writeSecret":
      return `writing Secret ${step.object.metadata.name}${step.issue ? " with a new certificate" : ""}`;
    default:
      return assertNever(step);
  }
}

function rangeText({ key, end }: Grant): string {
  const text = (bytes: string): string => quoted(Buffer.from(bytes, "latin1").toString());
  return end === "" ? text(key) : `[${text(key)}, ${end === "\0" ? "end" : text(end)})`;
}

/** Writes the status if it changed. `secretName` is the user's Secret, if that exists. */
export async function reportSummary(
  subject: EtcdUser | EtcdRole,
  summary: UserSummary,
  secretName: string | undefined,
  { api, clock, events }: ControllerOptions,
  signal: AbortSignal,
): Promise<void> {
  const status = {
    observedGeneration: subject.metadata.generation ?? 0,
    conditions: summaryConditions(subject, summary, timeText(clock.wallMs())),
    ...(secretName === undefined ? {} : { secretName }),
  };
  if (isDeepStrictEqual(status, subject.status)) return;
  await orUndefined(api.replaceStatus(resourceOf(subject.kind), { ...subject, status }, signal));
  if (summary.state !== "Stalled") return;
  const { reason, message: note } = summary;
  events.record(subject, { type: "Warning", reason, action: "Wait", note: render(note) });
}
