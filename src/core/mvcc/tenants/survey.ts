/** Lists tenants with their usage, over several turns. */
import type { Amount, KeyTree } from "../key-index/key-tree.ts";
import {
  beginningOf,
  childOf,
  type QuotaRule,
  type QuotaRules,
  rangeOfPrefix,
  type Tenant,
} from "./rules.ts";

export interface TenantUsage extends Tenant, Amount {}

export interface TenantSurvey {
  /** The fullest first. */
  readonly fullest: readonly TenantUsage[];
  /** How many there were before the list was cut. */
  readonly count: number;
}

export interface SurveyOptions {
  readonly rules: QuotaRules;
  /** Default: all rules. */
  readonly only?: readonly QuotaRule[];
  readonly most: number;
  readonly keysOfTurn: number;
  readonly where?: (tenant: TenantUsage) => boolean;
}

/** A tenant's usage costs as much as reading this many keys. */
const keysOfTenant = 4;

const fullness = ({ rule, bytes, keys }: TenantUsage): number =>
  Math.max(rule.bytes && bytes / rule.bytes, rule.keys && keys / rule.keys);

/** Without writes meanwhile, the result depends only on the live keys and the rules. */
export function* survey(
  tree: KeyTree,
  { rules, only = rules.all, most, keysOfTurn, where }: SurveyOptions,
): Generator<undefined, TenantSurvey, void> {
  let fullest: TenantUsage[] = [];
  const cut = (): TenantUsage[] => fullest.sort((a, b) => fullness(b) - fullness(a)).slice(0, most);
  let count = 0;
  let visited = 0;
  for (const rule of only) {
    for (const prefix of rule.eachChild ? childrenOf(tree, rule.prefix) : [rule.prefix]) {
      visited += keysOfTenant;
      if (visited > keysOfTurn) {
        visited = 0;
        yield;
      }
      if (prefix === undefined || (rule.eachChild && rules.ruleOf(prefix) !== rule)) continue;
      const tenant = { prefix, rule, ...tree.amount(rangeOfPrefix(prefix)) };
      if ((rule.eachChild && tenant.keys === 0) || where?.(tenant) === false) continue;
      count++;
      if (fullest.push(tenant) >= 2 * most) fullest = cut();
    }
  }
  return { fullest: cut(), count };
}

/** A child may have only deleted keys. Yields undefined for each key that is in no child. */
function* childrenOf(tree: KeyTree, prefix: string): Generator<string | undefined, void, void> {
  const { end } = rangeOfPrefix(prefix);
  for (let start: string | undefined = prefix; start !== undefined;) {
    const key = firstKey(tree, start, end);
    if (key === undefined) return;
    const child = childOf(prefix, key);
    yield child;
    start = child === undefined ? `${key}\0` : rangeOfPrefix(child).end;
  }
}

function firstKey(tree: KeyTree, start: string, end: string | undefined): string | undefined {
  let first: string | undefined;
  tree.visitLive({ start, end }, Number.POSITIVE_INFINITY, (_head, key) => {
    first = beginningOf(key.borrow());
    return false;
  });
  return first;
}
