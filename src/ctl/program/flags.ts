// The flags for the connection and the output that Quoin's own commands share.

import { badArgs, type FlagSpec, type Flags, flag, inSection } from "../../cli/index.ts";
import { goQuote } from "../../lib/text/go-quote.ts";
import { globalFlags } from "../global-flags.ts";

export const connectionFlags: readonly FlagSpec[] = inSection(
  "Connection (as in etcdctl, also from $ETCDCTL_*)",
  globalFlags.filter(({ name }) => name !== "write-out" && name !== "hex"),
);

export const formatFlag: FlagSpec = flag(
  "-o, --output=table|json",
  "json prints one object a line (default table)",
);
/** etcdctl's name for --output. It also has etcdctl's variable. */
export const writeOutFlag: FlagSpec = flag("-w, --write-out=FORMAT", "", {
  default: "table",
  hidden: true,
});

/** Throws CommandError for an unknown format. */
export function wantsJson(flags: Flags): boolean {
  const format = flags.string(flags.changed("output") ? "output" : "write-out");
  // ETCDCTL_WRITE_OUT may name etcdctl's default.
  if (["table", "simple", "json"].includes(format)) return format === "json";
  throw badArgs(`set --output to table or json; it is ${goQuote(format)}`);
}
