/** The metrics of quotas by prefix. */
import type { Registry } from "prom-client";
import type { TenantUsage } from "../../core/mvcc/index.ts";
import { type Member, meteredTenantsMax } from "../../server/index.ts";
import { opaqueLabel, showsNames } from "../metric-labels.ts";
import { addReadings } from "./page-metrics.ts";

const resources = ["bytes", "keys"] as const;

/** Two prefixes never get the same label, and a label is ASCII. */
const escaped = (prefix: string): string =>
  prefix.replace(/[^ -$&-~]/g, (it) => `%${it.charCodeAt(0).toString(16).padStart(2, "0")}`);

function labelledTenants(member: Member | undefined): (readonly [string, TenantUsage])[] {
  if (member === undefined) return [];
  return member.quotas.fullest.flatMap((tenant) => {
    const { prefix } = tenant;
    const label = showsNames(member) ? escaped(prefix) : opaqueLabel(member, "prefix", prefix);
    return label === undefined ? [] : [[label, tenant] as const];
  });
}

export function addQuotaMetrics(registry: Registry, member: () => Member | undefined): void {
  for (const [name, what, isLimit] of [
    ["quoin_prefix_quota_used", "Live bytes or keys", false],
    ["quoin_prefix_quota_limit", "The limit on bytes or keys", true],
  ] as const) {
    const help = `${what}, for the ${meteredTenantsMax} fullest prefixes with a quota.`;
    addReadings(registry, "gauge", name, help, () =>
      labelledTenants(member()).flatMap(([prefix, tenant]) => {
        const figures = isLimit ? tenant.rule : tenant;
        const limited = resources.filter((resource) => tenant.rule[resource] > 0);
        return limited.map((resource) => [{ prefix, resource }, figures[resource]] as const);
      }),
    );
  }
  addReadings(
    registry,
    "counter",
    "quoin_prefix_quota_exceeded_total",
    "Writes over the quota of a prefix, which were refused or only reported. Every member counts all.",
    () =>
      (["refused", "reported"] as const).map((action) => [
        { action },
        member()?.state.overQuota[action] ?? 0,
      ]),
  );
  addReadings(
    registry,
    "counter",
    "quoin_prefix_quota_shed_total",
    "Writes that this member has refused because their tenant has used its part of a nearly full store.",
    () => [[{}, member()?.spaceThrottle.shed ?? 0]],
  );
}
