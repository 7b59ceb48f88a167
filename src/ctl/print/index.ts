// Chooses the printer for --write-out.

import { CommandError, exitCode, type Invocation } from "../../cli/index.ts";
import { FieldsPrinter } from "./fields.ts";
import { JsonPrinter } from "./json.ts";
import type { Printer } from "./printer.ts";
import { ProtobufPrinter } from "./protobuf.ts";
import { SimplePrinter } from "./simple.ts";
import { TablePrinter } from "./table.ts";

/** Throws CommandError for an unknown format. */
export function printerOf({ flags, out }: Invocation): Printer {
  const format = flags.string("write-out");
  switch (format) {
    case "simple":
      return new SimplePrinter(out, flags.bool("hex"));
    case "json":
      return new JsonPrinter(out, flags.bool("hex"));
    case "table":
      return new TablePrinter(out);
    case "fields":
      return new FieldsPrinter(out, flags.bool("hex"));
    case "protobuf":
      return new ProtobufPrinter(out);
    default:
      throw new CommandError(exitCode.badFeature, "unsupported output format");
  }
}

export type { Printer } from "./printer.ts";
