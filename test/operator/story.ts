/** Plays stories. A story is a text file with commands and the operator's expected steps. */
import { readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";
import {
  defaultQuotaBytes,
  labelToken,
  podDefaults,
  templateDigest,
} from "../../src/operator/cluster/objects/index.ts";
import type { ObservedSecret } from "../../src/operator/cluster/observe/index.ts";
import { reduceSecrets } from "../../src/operator/cluster/observe/secrets.ts";
import { buildStatus, type Plan, plan, type Step } from "../../src/operator/cluster/plan/index.ts";
import type { EtcdClusterSpec, Service, Transition } from "../../src/operator/types/index.ts";
import { harm } from "./recovery/losses.ts";
import { playRestore } from "./recovery/restores.ts";
import { admitted } from "./status/crd-fields.ts";
import { checkMessages } from "./status/message-rules.ts";
import { playTls, portsText } from "./tls/model.ts";
import { Refused, World } from "./world.ts";

const defaults: EtcdClusterSpec = { replicas: 1, storage: { size: "1Gi" } };
export const defaultImage = "quoin:1.0.0";
/** The model's start time. Time advances only when a story says so. */
export const now = "2026-01-01T00:00:00Z";

/** One reconcile as the controller makes it; returns the plan and whether its step was refused. */
export function reconcile(world: World): { plan: Plan; refused?: string } {
  const observed = world.observe();
  const context = {
    defaultImage,
    defaultTls: world.defaultTls,
    now: world.now,
    ...world.sightings?.record(observed, world.now),
    ...world.claimTimes.record(observed, world.now),
    randomNames: {
      token: world.next("token"),
      member: `${observed.cluster.metadata.name}-${world.next("m")}`,
    },
  };
  const result = plan(observed, context);
  let refused: string | undefined;
  const isLatch = result.step?.kind === "latch";
  if (!isLatch) {
    const input = { plan: result, now: context.now, indexesAndSizesDue: false };
    const status = buildStatus(observed, context, input);
    checkMessages({ ...observed.cluster, status }, result);
    admitted("EtcdCluster", "status", status);
    if (JSON.stringify(status) !== JSON.stringify(world.cluster.status)) world.setStatus(status);
  }
  if (result.step !== undefined) {
    try {
      const version = isLatch ? observed.cluster.metadata.resourceVersion : undefined;
      world.act(result.step, version);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      refused = error.message;
    }
  }
  return refused === undefined ? { plan: result } : { plan: result, refused };
}

export function stepText(step: Step): string {
  switch (step.kind) {
    case "latch":
      return `latch ${Object.entries(step.set)
        .map(([k, v]) => `${k}=${latchText(v)}`)
        .join(" ")}`;
    case "create":
      return `create ${step.object.kind} ${step.object.metadata.name}`;
    case "apply": {
      const spec = step.object.spec as { minAvailable?: number };
      const extra = spec.minAvailable === undefined ? "" : ` minAvailable=${spec.minAvailable}`;
      const isShut = (step.object as Service).spec?.selector?.[labelToken] === "none";
      if (isShut) return `apply Service ${step.object.metadata.name} that selects nothing`;
      return `apply ${step.object.kind} ${step.object.metadata.name}${extra}`;
    }
    case "patchVolume": {
      const { kind, ...rest } = step.change;
      return `volume ${step.volume} ${kind} ${Object.values(rest).join(" ")}`.trimEnd();
    }
    case "adopt":
    case "delete":
      return `${step.kind} ${step.target} ${step.name}`;
    case "prepareAccess":
      return `prepareAccess ${step.member} enable=${step.access.enable}${step.access.deletedUsers.map((it) => ` delete=${it}`).join("")}`;
    case "annotatePod":
      return `annotate ${step.name} ${JSON.stringify(step.annotations)}`;
    case "resizePod":
      return `resize ${step.name} ${step.requestMiB}Mi`;
    case "setQuota":
      return `setQuota ${step.rule.prefix}`;
    case "labelPod":
      return `label ${step.name}`;
    case "hold":
      return `${step.isPresent ? "add" : "remove"} finalizer ${step.finalizer}`;
    case "close":
      return `close ${step.id}`;
    case "select":
      return `select ${step.service}`;
    case "secret":
      return `secret ${step.change.secret} ${step.change.kind}`;
    case "moveLeader":
      return `moveLeader ${step.from} -> ${step.to}`;
    default:
      return `${step.kind} ${step.member}`;
  }
}

const isTransition = (value: unknown): value is Transition =>
  typeof value === "object" && value !== null && "phases" in value;

function latchText(value: unknown): string {
  if (isTransition(value)) return `${value.kind}/${value.phase}`;
  if (value === undefined) return "-";
  if (typeof value !== "object" || value === null) return String(value);
  const ports = portsText(value);
  if (ports !== undefined) return ports;
  if ("client" in value && "peer" in value) {
    const name = "peerHostname" in value ? `/${value.peerHostname}` : "";
    return `${value.client}/${value.peer}${name}`;
  }
  return "member" in value && "cause" in value ? `${value.member}(${value.cause})` : "{}";
}

/** Alternates reconciles and ticks until the operator is done, stops, or makes no progress. */
export function run(world: World, log: string[] = [], limit = 200): string[] {
  let idle = 0;
  let last = "";
  for (let i = 0; i < limit && idle < 4; i++) {
    const { plan: p, refused } = reconcile(world);
    if (p.step !== undefined) {
      const line = `  ${stepText(p.step)}${refused ? ` (refused: ${refused})` : ""}`;
      if (line !== last) log.push(line);
      last = line;
      idle = refused ? idle + 1 : 0;
    } else idle += 1;
    if (p.step === undefined || refused) world.tick();
  }
  return log;
}

function summary(world: World): string[] {
  const conditions = (world.cluster.status?.conditions ?? [])
    .filter((c) => c.type !== "StorageReady" || c.status === "False")
    .flatMap(({ type, status, reason }) => {
      if (!["Ready", "Reconciling", "Stalled"].includes(type))
        return `${type}=${status}(${reason})`;
      return status === "True" ? type : [];
    });
  const degraded = world.cluster.status?.conditions?.find((c) => c.type === "Degraded");
  const members = (world.cluster.status?.members ?? []).map(
    (m) => `${m.name}${m.leader ? "*" : ""}${m.learner ? "~" : ""}${m.healthy ? "" : "!"}`,
  );
  return [
    `  = ${conditions.join(" ")}`,
    `  = members ${members.join(" ") || "none"}`,
    ...(degraded?.status === "True" ? resultLines(degraded.message) : []),
    ...transitionText(world),
  ];
}

/** The story commands that create Secrets, advance the time and list certificates. */
function playCertificates(world: World, command: string, argument: string): string[] {
  if (command === "give") {
    const [name = "", ...hosts] = argument.split(" ");
    world.putSecret(world.issuer.issue(name, ["localhost", ...hosts], world.nowMs));
  } else if (command === "drop-secret") world.secrets.delete(argument);
  else if (command === "days") world.nowMs += Number(argument) * 86_400_000;
  else {
    const facts = reduceSecrets(world.cluster, [...world.secrets.values()]);
    return [...facts.values()]
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .map((s) => `  = ${s.name} ${certificateText(s, world.nowMs)}`);
  }
  return [];
}

function certificateText(s: ObservedSecret, nowMs: number): string {
  const days = Math.round(((s.certificate?.notAfterMs ?? nowMs) - nowMs) / 86_400_000);
  return `${s.certificate?.commonName ?? "-"} ${days}d, trusts ${s.trustedCount}`;
}

function transitionText(world: World): string[] {
  const { transition } = world.cluster.status ?? {};
  if (transition === undefined) return [];
  return resultLines(`${transition.kind.toLowerCase()} ${transition.phase}: ${transition.message}`);
}

const resultLines = (message: string): string[] => message.split("\n").map((it) => `  = ${it}`);

/** Runs a story's commands and returns the text that its file should have. */
export function playStory(text: string): string {
  const out: string[] = [];
  let world = new World("a", defaults);
  for (const line of text.split("\n")) {
    if (line.startsWith("  ")) continue;
    out.push(line);
    const [command = "", ...rest] = line.split(" ");
    const argument = rest.join(" ");
    if (command === "" || command.startsWith("#")) continue;
    const spec = () => parse(argument) as EtcdClusterSpec;
    switch (command) {
      case "create":
        world = new World("a", { ...defaults, ...spec() }, world.badDigests);
        break;
      case "edit":
        world.edit(spec() as Partial<EtcdClusterSpec>);
        break;
      case "run":
        out.push(...run(world), ...summary(world));
        break;
      case "steps":
        out.push(...run(world, [], Number(argument)));
        break;
      case "recreate": {
        const old = world;
        world = new World("a", { ...old.cluster.spec, ...(argument ? spec() : {}) });
        for (const [k, v] of old.volumes) world.volumes.set(k, v);
        world.peers = old.peers;
        world.next("x");
        break;
      }
      case "kill":
        for (const name of rest) {
          const pod = world.pods.get(name);
          if (pod) pod.deleting = true;
        }
        break;
      case "harm": {
        const [member = "", how = "", ...more] = rest;
        harm(world, member, how, more.join(" "));
        break;
      }
      case "give":
      case "drop-secret":
      case "days":
      case "certificates":
        out.push(...playCertificates(world, command, argument));
        break;
      case "members-report":
      case "ports":
        out.push(...playTls(world, command, argument));
        break;
      case "quietly":
        run(world, [], Number(argument || 400));
        break;
      case "drop-set":
        world.sets.delete(argument);
        break;
      case "bad-image":
        world.badDigests.add(digestOf(world, argument));
        break;
      case "foreign-service": {
        const metadata = { name: argument, namespace: "ns", uid: "other" };
        world.services.set(argument, { apiVersion: "v1", kind: "Service", metadata });
        break;
      }
      case "consent": {
        const incident = world.cluster.status?.incident?.id ?? "";
        world.edit({ quorumRecovery: { ...(argument ? spec() : {}), incident } });
        break;
      }
      case "restore":
      case "restores":
      case "backup":
      case "seed-has":
      case "cancel":
      case "odd":
      case "even":
      case "volumes":
      case "lose-everything":
        out.push(...playRestore(world, command, rest));
        break;
      case "wait":
        world.nowMs += Number(argument) * 1000;
        break;
      case "room":
        world.podsMax = Number(argument);
        break;
      case "unhashed":
        world.unhashed = true;
        break;
      case "freeze":
        world.frozen = true;
        break;
      case "thaw":
        world.frozen = false;
        break;
      default:
        throw new Error(`unknown command ${command}`);
    }
  }
  return out.join("\n");
}

/** The digest an edit would give, so that its pods fail. */
export function digestOf(world: World, edit: string): string {
  const probe = new World("a", { ...world.cluster.spec, ...(parse(edit) as object) });
  const { status } = world.cluster;
  probe.setStatus(
    status ?? {
      defaultQuotaBytes: defaultQuotaBytes(probe.cluster.spec.storage.size),
      podDefaults,
    },
  );
  return templateDigest(probe.cluster, defaultImage);
}

/** Compares a story file with its replay, or rewrites it if REWRITE is set. */
export function checkStory(path: string): { actual: string; expected: string } {
  const expected = readFileSync(path, "utf8");
  const actual = playStory(expected);
  if (process.argv.includes("--rewrite") || process.env["REWRITE"]) writeFileSync(path, actual);
  return { actual, expected: process.env["REWRITE"] ? actual : expected };
}
