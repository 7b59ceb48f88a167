/** The checks of `kubectl quoin check`. Pure. `npm run generate` writes them into docs/production.md. */
import * as access from "./access.ts";
import * as backups from "./backups.ts";
import { type CheckAnswer, type CheckFacts, type Source, unknown } from "./facts.ts";
import * as members from "./members.ts";

/** Scripts use the name, so it never changes. `passesIf` is Markdown, with links from docs/. */
type Rule = readonly [
  name: string,
  judge: (facts: CheckFacts) => CheckAnswer,
  needs: readonly Source[],
  passesIf: string,
];

/** A rule is not asked if a source that it needs has a gap. */
export function answer([, judge, needs]: Rule, facts: CheckFacts): CheckAnswer {
  const gap = needs.map((it) => facts.gaps[it]).find(Boolean);
  return gap === undefined ? judge(facts) : unknown(gap);
}

// biome-ignore format: one rule a line.
export const rules: readonly Rule[] = [
  ["replicas", members.replicas, [], "There are three or five members."],
  ["zones", members.zones, ["nodes"], "A required spread keeps the members in different zones, and its [`minDomains`](platforms.md#node-autoscalers) covers those zones."],
  ["placement", members.placement, ["status"], "The members are on several nodes, and are not [`Concentrated`](runbooks/concentrated.md)."],
  ["version", members.version, [], "The spec names a version, a tag or a digest, so that a cluster that you create again runs the same. They do not [conflict](runbooks/version-conflict.md)."],
  ["disk", members.disk, ["status"], "The volumes have [five times the quota](sizing.md#disk)."],
  ["memory", members.memory, [], "The memory request [equals the limit](sizing.md#defaults), and there is no CPU limit."],
  ["priority", members.priority, [], "The members have a [priority class](platforms.md#priority-classes) that exists."],
  ["compaction", members.compaction, [], "The members [compact old revisions](operations.md#compaction-and-quota). Skip it if kube-apiserver does that."],
  ["bucket", backups.bucket, ["schedules"], "A [schedule](backup-and-disaster.md#schedule-backups) writes to a bucket, and not to a volume, a Service's name or a loopback address."],
  ["continuous", backups.continuous, ["schedules"], "That schedule [archives the log](continuous-backup.md)."],
  ["verify", backups.verify, ["schedules"], "That schedule has `verify: Restore`."],
  ["rpo", backups.rpo, ["schedules"], "That schedule has `rpoSeconds`."],
  ["retention", backups.retention, ["schedules"], "Each running schedule has `retention`."],
  ["encryption", backups.encryption, ["schedules"], "Each running schedule [encrypts](backup-protection.md#encrypt-backups)."],
  ["backup-ready", backups.backupReady, ["schedules", "status"], "Each running schedule is `BackupReady`, and reports no problem."],
  ["after-loss", backups.afterLoss, ["status"], "After a loss of the namespace, [the same manifests](restore.md#one-manifest-for-the-first-day-and-for-a-disaster) would bring back the newest data."],
  ["deletion-protection", backups.deletionProtection, [], "[Deletion protection](deletion.md#deletion-protection) is on, and its admission policies are installed."],
  ["allow-lists", access.allowed, [], "[`untrustedNamespaces`](security.md#untrusted-namespaces) is on, and lists the cluster's issuers and Service types."],
  ["tls", access.tls, ["status"], "Clients and peers need TLS, and the members [refuse plain text](tls-switch.md#switch-tls-on)."],
  ["auth", access.auth, ["status"], "[Authentication](users.md) is enabled."],
  ["network-policy", access.networkPolicy, ["networkPolicies"], "A [network policy](security.md#network-policies) limits who reaches the members, and admits no label from all namespaces."],
];
