/** Counts the writes that were over a quota, for the metrics and the log. */
import type { KvStore, Tenant } from "../../core/mvcc/index.ts";

const tenantsMax = 10;

export class OverQuota {
  refused = 0;
  reported = 0;
  /** By prefix, the first tenants since the log has last named them. */
  readonly tenants = new Map<string, Tenant>();

  /** Call it once for each write, after its last attempt. */
  count({ quotas }: KvStore): void {
    if (quotas?.exceeded === undefined) return;
    const tenant = quotas.exceeded;
    quotas.exceeded = undefined;
    if (tenant.rule.reportOnly) this.reported++;
    else this.refused++;
    if (this.tenants.size < tenantsMax) this.tenants.set(tenant.prefix, tenant);
  }
}
