/** The replicated rules: what a change leaves, and their meta row. */
import { type KvStore, type QuotaRule, QuotaRules } from "../../core/mvcc/index.ts";
import { fromLatin1, toLatin1 } from "../../lib/bytes.ts";
import { EtcdError, quotapb } from "../../proto/index.ts";

const rulesMax = 4096;
const reserveStartsMax = 4096;

export const hasLimit = ({ bytes, keys }: quotapb.Rule): boolean => bytes + keys > 0;

export const wireRuleOf = (rule: QuotaRule): quotapb.Rule => ({
  ...rule,
  prefix: fromLatin1(rule.prefix),
});

const ruleOf = (rule: quotapb.Rule): QuotaRule => ({ ...rule, prefix: toLatin1(rule.prefix) });

/** Makes the store enforce the rules of a meta row. */
export function loadRules(kv: KvStore, row: Uint8Array): void {
  const { rules, reserveStarts } = quotapb.decodeStored(row);
  const starts = new Map(reserveStarts.map(({ prefix, bytes }) => [toLatin1(prefix), bytes]));
  kv.setQuotas(new QuotaRules(rules.map(ruleOf)), starts);
}

/** The meta row after setting one rule, or after removing one without a limit. No write may run meanwhile. */
export function* rowAfter(
  kv: KvStore,
  change: quotapb.Rule,
  keysOfTurn: number,
): Generator<undefined, Uint8Array | EtcdError, void> {
  const changed = ruleOf(change);
  const isChanged = ({ prefix, eachChild }: QuotaRule): boolean =>
    prefix === changed.prefix && eachChild === changed.eachChild;
  const others = kv.quotas?.rules.all.filter((rule) => !isChanged(rule)) ?? [];
  const rules = new QuotaRules(hasLimit(change) ? [...others, changed] : others);
  if (rules.all.length > rulesMax) return new EtcdError("TooManyQuotas");
  const { fullest } = yield* kv.surveyTenants({
    ...{ rules, keysOfTurn, most: reserveStartsMax },
    where: ({ rule, bytes }) => rule.bytes > 0 && bytes > rule.bytes,
  });
  const reserveStarts = fullest.flatMap(({ prefix, rule, bytes: used }) => {
    // Otherwise each change of another rule would give a full tenant a new reserve.
    const hasNewRule = isChanged(rule) || (prefix === changed.prefix && !changed.eachChild);
    const bytes = hasNewRule ? used : kv.quotas?.reserveStarts.get(prefix);
    return bytes === undefined ? [] : quotapb.newTenant({ prefix: fromLatin1(prefix), bytes });
  });
  return quotapb.encodeStored({ rules: rules.all.map(wireRuleOf), reserveStarts });
}
