// `quoin top`: the clients that load the cluster most.

import { CommandError, exitCode, type Flags, flag, UsageError } from "../../cli/index.ts";
import { parseDuration } from "../../lib/text/duration.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { pause } from "../../ports/index.ts";
import {
  type LimitsCommand,
  type LimitsContext,
  opaqueLabels,
  shownName,
} from "../limits/command.ts";
import { failureText, fitted, jsonText, notesText, tableText } from "./print.ts";
import { orders, ratesOf, type TopQuery, views } from "./rates.ts";
import { type Findings, Survey } from "./survey.ts";

const keptMs = 15 * 60_000;
const refreshMs = 2000;
const clearScreen = "\x1b[H\x1b[2J";
const orderNames = Object.keys(orders) as TopQuery["sort"][];

export const top: LimitsCommand = {
  use: "top",
  short: "Show the clients that load the cluster most",
  about:
    "It merges all members. A client is a user, or else a host. TIME is the share of one member's main thread. With authentication, it needs the role root, and LABEL is the user's opaque label in the metrics.\nOn a terminal it refreshes until Ctrl-C. In a pipe, with JSON or with --ago, it prints once.",
  examples: [
    ["Find the heaviest client", ""],
    ["See which keys the user shop works on", "--client=shop --by=prefix"],
    ["See who filled the quota ten minutes ago", "--sort=growth --span=1m --ago=10m"],
  ],
  flags: [
    flag(`--by=${views.join("|")}`, "what a row stands for", { default: "client" }),
    flag(
      "--client=NAME",
      "show only this user or opaque label, or this host of clients without a user",
    ),
    flag("--sort=ORDER", `${orderNames.join(", ")}; load weighs the kinds against each other`, {
      default: "load",
      values: orderNames,
    }),
    flag("--span=DURATION", "the time over which the rates are taken", { default: "10s" }),
    flag("--ago=DURATION", "let the span end this long ago; members keep 15 minutes"),
    flag("--rows=N", "show this many rows, and sum up the others; 0 shows all", { default: "20" }),
  ],
  parse: (flags) => {
    const query = queryOf(flags);
    return (context) => show(query, flags.changed("rows"), context);
  },
};

function queryOf(flags: Flags): TopQuery {
  const refuse = (name: string, wanted: string): never => {
    throw new UsageError(`set --${name} to ${wanted}; it is ${goQuote(flags.string(name))}`);
  };
  const oneOf = <Word extends string>(name: string, words: readonly Word[]): Word =>
    words.find((word) => word === flags.string(name)) ?? refuse(name, `one of ${words.join(", ")}`);
  const durationOf = (name: string, leastMs: number): number => {
    const ms = parseDuration(flags.string(name) || "0s") ?? -1;
    return ms >= leastMs && ms <= keptMs
      ? ms
      : refuse(name, `a duration from ${leastMs / 1000}s to 15m`);
  };
  const spanMs = durationOf("span", 1000);
  const agoMs = durationOf("ago", 0);
  if (spanMs + agoMs > keptMs) {
    throw new UsageError(
      "members keep 15 minutes: shorten --span or --ago, so that both fit into 15m",
    );
  }
  if (!/^\d+$/.test(flags.string("rows"))) refuse("rows", "a whole number");
  return {
    by: oneOf("by", views),
    client: flags.string("client"),
    sort: oneOf("sort", orderNames),
    spanMs,
    agoMs,
    rowsMax: Number(flags.string("rows")) || Number.POSITIVE_INFINITY,
  };
}

/** Finds the user of an opaque label. A user may also have a name of that form. */
function lookUp(label: string, { members }: Findings): { client: string; note: string } {
  const known = members.flatMap(({ usage }) => usage.labels);
  const user = known.find((it) => it.label === label)?.user;
  if (user !== undefined) {
    return { client: user, note: `${label} stands for the user ${shownName(user)}.\n` };
  }
  const unknown = `No user has the label ${label}. It may be from before a restore or an upgrade.\n`;
  return { client: label, note: known.some((it) => it.user === label) ? "" : unknown };
}

/** Fails only if no member answers at first. Later, the members may come back. */
async function show(asked: TopQuery, hasRows: boolean, context: LimitsContext): Promise<void> {
  const { out, isJson, isTerminal, clock, signal } = context;
  const seconds = Math.ceil(asked.spanMs / 1000);
  const agoSeconds = Math.floor(asked.agoMs / 1000);
  const survey = new Survey(context, { seconds, agoSeconds });
  const isLabel = opaqueLabels.user.test(asked.client);
  let findings = await survey.take(isLabel ? asked.client : "");
  if (findings.members.length === 0) throw new CommandError(exitCode.error, failureText(findings));
  const { client, note } = isLabel ? lookUp(asked.client, findings) : { ...asked, note: "" };
  const query = { ...asked, client };
  const notes = (): string => note + notesText(findings, query);
  const text = (rowsMax: number): string =>
    (isJson ? jsonText : tableText)(
      ratesOf(findings.members, { ...query, rowsMax }),
      findings,
      query,
    );
  if (!isTerminal || isJson || query.agoMs > 0) {
    out.text(text(query.rowsMax));
    out.error(notes());
    return;
  }
  const screen = (rowsMax: number): string =>
    `${findings.members.length > 0 ? text(rowsMax) : "No member answers.\n"}\n${notes()}`;
  while (!signal.aborted) {
    out.text(clearScreen + fitted(screen, query.rowsMax, hasRows ? {} : process.stdout));
    await pause(clock, refreshMs, signal);
    findings = await survey.take().catch((error: unknown) => {
      if (signal.aborted) return findings;
      throw error;
    });
  }
}
