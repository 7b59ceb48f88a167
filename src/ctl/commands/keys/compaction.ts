// `etcdctl compaction`: discards the history before a revision.

import { badArgs, type Command, CommandError, exitCode, parseInteger } from "../../../cli/index.ts";
import { withClient } from "../../globals.ts";
import { printerOf } from "../../print/index.ts";

export const compaction: Command = {
  use: "compaction [options] <revision>",
  flags: [
    {
      name: "physical",
      type: "bool",
      default: "false",
      usage: "wait until the old revisions are removed from disk",
    },
  ],
  run: async (invocation) => {
    const { args, flags, out } = invocation;
    if (args.length !== 1) throw badArgs("compaction command needs 1 argument");
    const text = args[0] as string;
    const revision = parseInteger(text, -(2n ** 63n), 2n ** 63n - 1n);
    if (revision === undefined) {
      const message = `strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`;
      throw new CommandError(exitCode.error, message);
    }
    printerOf(invocation); // Rejects an unknown format before the request is sent.
    await withClient(invocation, (client) =>
      client.kv.compact(Number(revision), { physical: flags.bool("physical") }),
    );
    out.text(`compacted revision ${revision}\n`);
  },
};
