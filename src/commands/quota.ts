// `quoin quota set`, `list` and `remove`.

import { CommandError, exitCode, type Flags, flag, UsageError } from "../cli/index.ts";
import { RpcError } from "../client/index.ts";
import { type QuotaListing, QuotasClient, type quotapb } from "../client/tenants/index.ts";
import { bytesOfText } from "../lib/bytes/byte-text.ts";
import { equalBytes, fromLatin1, toLatin1 } from "../lib/bytes/bytes.ts";
import { quotaPrefixProblem } from "../lib/keys/quota-prefix.ts";
import { goQuote } from "../lib/text/go-quote.ts";
import { binarySize } from "../lib/text/sizes.ts";
import { table } from "../lib/text/table.ts";
import {
  callFitMember,
  type LimitsCommand,
  type LimitsContext,
  opaqueLabels,
} from "./limits/command.ts";
import { bytesLimit, countLimit } from "./limits/flags.ts";
import { bytesField, jsonLine, plural, shownKey } from "./print/index.ts";

type RuleName = Pick<quotapb.Rule, "prefix" | "eachChild">;

const tooOld = "the member has no quotas, so it is probably etcd";

export const firstQuotaWarning =
  "The first quota ends the live way back to etcd for good, even if it only reports or you remove it. etcd can then no longer be a member of the cluster.";

const set: LimitsCommand = {
  use: "set PREFIX",
  short: "Give a prefix a quota, or change it",
  about: `${firstQuotaWarning}\nThe command replaces the prefix's whole quota.`,
  examples: [
    ["Limit one prefix", "/shop/ --bytes=100MiB --keys=50000"],
    [
      "See what a limit for every tenant would refuse",
      "/tenants/ --each-child --bytes=100MiB --report-only",
    ],
  ],
  flags: [
    flag("--bytes=SIZE", "bytes of live keys and their values, such as 100MiB"),
    flag("--keys=N", "live keys"),
    flag("--each-child", "limit each PREFIX<name>/ by itself, also those that do not exist yet"),
    flag("--report-only", "count and log the writes over the quota, but do not refuse them"),
  ],
  parse: (flags, prefix) => {
    if (opaqueLabels.prefix.test(prefix))
      throw new UsageError(`name the prefix, and not its label ${prefix}: quota list shows both`);
    const limits = { bytes: bytesLimit(flags, "bytes"), keys: countLimit(flags, "keys") };
    const rule = { ...nameOf(flags, prefix), ...limits, reportOnly: flags.bool("report-only") };
    if (limits.bytes + limits.keys === 0) throw new UsageError("give --bytes, --keys or both");
    return async (context) => {
      const before = await callList(context, false);
      await callSet(context, rule);
      const listing = await callList(context, true).catch((error) => {
        context.out.error("The quota is set, but its usage could not be read.\n");
        throw error;
      });
      const rows = rowsOf(listing).filter((row) => isSame(row.rule, rule));
      print(rows, context);
      for (const note of notesOn(rule, before, rows)) context.out.error(`${note}\n`);
    };
  },
};

const list: LimitsCommand = {
  use: "list",
  short: "Show the quotas and their usage, the fullest first",
  about: "With authentication, LABEL is the prefix's opaque label in the metrics and alerts.",
  examples: [
    ["Show the quotas", ""],
    ["Print them for a script", "-o json"],
  ],
  flags: [],
  parse: () => async (context) => {
    const listing = await callList(context, true);
    print(rowsOf(listing), context);
    const { tenants, tenantCount } = listing;
    if (tenantCount === tenants.length) return;
    context.out.error(
      `Only the ${tenants.length} fullest of ${tenantCount} tenants have their usage shown.\n`,
    );
  },
};

const remove: LimitsCommand = {
  use: "remove PREFIX",
  short: "Remove a prefix's quota",
  examples: [
    ["Remove a quota", "/shop/"],
    ["Remove the quota for every tenant", "/tenants/ --each-child"],
  ],
  flags: [flag("--each-child", "remove the quota that was set with --each-child")],
  parse: (flags, prefix) => {
    const name = nameOf(flags, prefix);
    return async (context) => {
      const { rules } = await callList(context, false);
      // Otherwise a mistyped prefix would look like a success, while the quota stays.
      if (!rules.some((rule) => isSame(rule, name))) {
        const hint = hintForMissing(name, rules);
        throw new CommandError(exitCode.error, `no quota is set on ${shownName(name)}: ${hint}`);
      }
      await callSet(context, name);
      const record = jsonLine({
        ...bytesField("prefix", name.prefix),
        eachChild: name.eachChild,
        removed: true,
      });
      context.out.text(`${context.isJson ? record : `Removed the quota of ${shownName(name)}.`}\n`);
    };
  },
};

export const quotaCommands: readonly LimitsCommand[] = [set, list, remove];

/** What the user may not expect of a new rule. */
function notesOn(rule: quotapb.Rule, before: QuotaListing, rows: readonly QuotaRow[]): string[] {
  const name = shownName(rule);
  const old = before.rules.find((it) => isSame(it, rule)) ?? inheritedBy(rule, before.rules);
  const over = rows.filter((row) => fullness(row) > 1).length;
  const notes = [
    !before.isOn && "This is the first quota. From now on, etcd cannot be a member.",
    old !== undefined &&
      flagsOf(old) !== flagsOf(rule) &&
      `For ${name}, it replaces ${flagsOf(old)}.`,
    old?.reportOnly === false &&
      rule.reportOnly &&
      `Warning: the limit of ${name} is no longer enforced`,
    over > 0 &&
      !rule.reportOnly &&
      `Warning: ${rule.eachChild ? plural(over, "tenant") : name} can only delete and shrink until under this quota`,
    !rows.some(({ tenant }) => tenant?.keys) && "The quota covers no key so far.",
    /[a-z\d]$/i.test(toLatin1(rule.prefix)) && noteOnMissingSlash(rule, before.rules),
  ];
  return notes.filter((note) => note !== false);
}

function noteOnMissingSlash({ prefix }: RuleName, rules: readonly quotapb.Rule[]): string {
  const extended = (end: string): Uint8Array => fromLatin1(toLatin1(prefix) + end);
  const child = { prefix: extended("/"), eachChild: false };
  const isLimited = rules.some((it) => isSame(it, child)) || inheritedBy(child, rules);
  return isLimited
    ? `Warning: ${shownName(child)} keeps its other quota. To replace that, remove this quota and end the prefix with "/"`
    : `The prefix also covers keys such as ${shownKey(extended("2/"))}. If those are another tenant's, end it with its separator.`;
}

const flagsOf = ({ bytes, keys, reportOnly }: quotapb.Rule): string =>
  [bytes && `--bytes=${bytes}`, keys && `--keys=${keys}`, reportOnly && "--report-only"]
    .filter(Boolean)
    .join(" ");

/** The rule for each child that has this prefix as a child. */
function inheritedBy(name: RuleName, rules: readonly quotapb.Rule[]): quotapb.Rule | undefined {
  const parent = /^(.*\/)[^/]*\/$/s.exec(toLatin1(name.prefix))?.[1];
  return name.eachChild
    ? undefined
    : rules.find((it) => it.eachChild && toLatin1(it.prefix) === parent);
}

function hintForMissing(name: RuleName, rules: readonly quotapb.Rule[]): string {
  if (rules.some((rule) => equalBytes(rule.prefix, name.prefix)))
    return `${name.eachChild ? "leave out" : "add"} --each-child`;
  const inherited = inheritedBy(name, rules);
  if (inherited) return `it has that of ${shownName(inherited)}. Set a larger one instead`;
  const bare = ({ prefix }: RuleName): string => toLatin1(prefix).replace(/^\/|\/$/g, "");
  const similar = rules.find((rule) => bare(rule) === bare(name));
  return similar ? `there is one on ${shownName(similar)}. Check the slashes` : "see quota list";
}

function nameOf(flags: Flags, text: string): RuleName {
  if (text === "") throw new UsageError("name a prefix that is not empty, such as /shop/");
  const prefix = bytesOfText(text);
  const eachChild = flags.bool("each-child");
  const isPattern = /\/\*\/?$/.test(text);
  const problem = isPattern
    ? "cannot be a pattern: end it before the *, and add --each-child to limit each child"
    : quotaPrefixProblem(prefix, eachChild);
  if (problem !== undefined) throw new UsageError(`the prefix ${goQuote(text)} ${problem}`);
  return { prefix, eachChild };
}

const isSame = (a: RuleName, b: RuleName): boolean =>
  a.eachChild === b.eachChild && equalBytes(a.prefix, b.prefix);

const shownName = ({ prefix, eachChild }: RuleName): string =>
  `${eachChild ? "each child of " : ""}${shownKey(prefix)}`;

/** After these failures, the change may still be in the log. */
const openCodes = new Set(["Unavailable", "DeadlineExceeded", "Internal", "Canceled", "Unknown"]);

async function callSet(context: LimitsContext, rule: RuleName): Promise<void> {
  const { client, out, signal } = context;
  try {
    await callFitMember(context, tooOld, (options) => new QuotasClient(client).set(rule, options));
  } catch (error) {
    if (signal.aborted || (error instanceof RpcError && openCodes.has(error.code)))
      out.error("The change may still take effect. See quota list, or run the command again.\n");
    throw error;
  }
}

const callList = (context: LimitsContext, withUsage: boolean): Promise<QuotaListing> =>
  callFitMember(context, tooOld, (options) =>
    new QuotasClient(context.client).list({ withUsage }, options),
  );

/** Without a tenant, the row stands for the rule itself. */
interface QuotaRow {
  readonly rule: quotapb.Rule;
  readonly tenant?: quotapb.Tenant;
  /** The tenant's opaque label in the metrics, unless they show names. */
  readonly label?: string | undefined;
}

function rowsOf({ rules, tenants, labels }: QuotaListing): QuotaRow[] {
  const shown = new Set(tenants.map(({ rule }) => rule));
  return [
    ...tenants.map((tenant, i) => ({
      rule: rules[tenant.rule] as quotapb.Rule,
      tenant,
      label: labels[i],
    })),
    ...rules.filter((rule, i) => rule.eachChild || !shown.has(i)).map((rule) => ({ rule })),
  ];
}

const fullness = ({ rule, tenant }: QuotaRow): number =>
  tenant
    ? Math.max(rule.bytes && tenant.bytes / rule.bytes, rule.keys && tenant.keys / rule.keys)
    : 0;

function recordOf({ rule, tenant, label }: QuotaRow): object {
  return {
    ...bytesField("prefix", (tenant ?? rule).prefix),
    ...(rule.eachChild && (tenant ? bytesField("childOf", rule.prefix) : { eachChild: true })),
    ...(label && { label }),
    ...(tenant && { usedBytes: tenant.bytes, usedKeys: tenant.keys }),
    ...(rule.bytes && { limitBytes: rule.bytes }),
    ...(rule.keys && { limitKeys: rule.keys }),
    reportOnly: rule.reportOnly,
  };
}

function print(rows: readonly QuotaRow[], { out, isJson }: LimitsContext): void {
  if (isJson) {
    for (const row of rows) out.text(`${jsonLine(recordOf(row))}\n`);
    return;
  }
  const hasLabels = rows.some(({ label }) => label !== undefined);
  const cells = rows.map((row) => {
    const { rule, tenant, label } = row;
    return [
      tenant ? `${Math.floor(100 * fullness(row))}%` : "",
      tenant ? binarySize(tenant.bytes) : "",
      rule.bytes ? binarySize(rule.bytes) : "",
      tenant?.keys ?? "",
      rule.keys || "",
      rule.reportOnly ? "report-only" : "enforced",
      ...(hasLabels ? [label] : []),
      tenant ? shownKey(tenant.prefix) : shownName(rule),
    ];
  });
  const head = [
    "FULL",
    "BYTES",
    "MAX-BYTES",
    "KEYS",
    "MAX-KEYS",
    "MODE",
    ...(hasLabels ? ["LABEL"] : []),
    "PREFIX",
  ];
  out.text(rows.length === 0 ? "No prefix has a quota.\n" : table(head, cells));
}
