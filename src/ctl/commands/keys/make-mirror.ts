// `etcdctl make-mirror`: copies keys and their later changes to another cluster.

import {
  badArgs,
  type Command,
  type Invocation,
  type Output,
  Progress,
  stringFlag,
} from "../../../cli/index.ts";
import { type Client, Mirror, toBytes } from "../../../client/index.ts";
import type { mvccpb } from "../../../proto/client/index.ts";
import * as rpcpb from "../../../proto/gen/rpcpb.ts";
import { openClient, withClient } from "../../globals.ts";
import { printerOf } from "../../print/index.ts";
import { putAll } from "./put-all.ts";

/** How often the number of copied keys is printed. */
const printEveryMs = 30_000;

export const makeMirror: Command = {
  use: "make-mirror [options] <destination>",
  streams: true,
  takesBytes: true,
  flags: [
    stringFlag("prefix", "only keys with this prefix"),
    {
      name: "rev",
      type: "int64",
      default: "0",
      usage: "copy only the changes from this revision on",
    },
    {
      name: "max-txn-ops",
      type: "uint64",
      default: "128",
      usage: "maximum number of changes in one transaction at the destination",
    },
    stringFlag("dest-prefix", "prefix at the destination instead of --prefix"),
    {
      name: "no-dest-prefix",
      type: "bool",
      default: "false",
      usage: "remove --prefix from the copied keys",
    },
    stringFlag("dest-cert", "client certificate file for the destination"),
    stringFlag("dest-key", "client key file for the destination"),
    stringFlag("dest-cacert", "CA file for verifying the destination's certificate"),
    {
      name: "dest-insecure-transport",
      type: "bool",
      default: "true",
      usage: "connect without TLS unless the destination starts with https",
    },
    stringFlag("dest-user", "name[:password] at the destination"),
    stringFlag("dest-password", "password of --dest-user"),
  ],
  run: async (invocation) => {
    const { args, flags } = invocation;
    const [destination] = args;
    if (destination === undefined || args.length !== 1) {
      throw badArgs("make-mirror takes one destination argument");
    }
    using target = openClient(invocation, [destination], "dest-");
    printerOf(invocation);
    if (flags.bool("no-dest-prefix") && flags.string("dest-prefix") !== "") {
      throw badArgs(
        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
      );
    }
    await withClient(invocation, (source) => copy(source, target, invocation));
  },
};

/** Runs until an error occurs. */
async function copy(source: Client, target: Client, { flags, out }: Invocation): Promise<void> {
  const prefix = flags.string("prefix");
  const ownPrefix = flags.string("dest-prefix");
  const since = Math.max(Number(flags.int64("rev")) - 1, 0);
  // etcdctl drops the prefix with --rev, and so overwrites other keys at the destination.
  const keepsPrefix = !flags.bool("no-dest-prefix") && ownPrefix === "";
  const renamed = keyRenamer(prefix, keepsPrefix ? prefix : ownPrefix);
  const opsMax = Number(flags.uint64("max-txn-ops"));
  const copied = new CopiedKeys(out);
  const timer = setInterval(() => copied.print(), printEveryMs);
  try {
    const mirror = new Mirror(source, prefix, since);
    if (since === 0) {
      for await (const kvs of mirror.base()) {
        await putAll(kvs, async ({ key, value }) => {
          await target.kv.put(renamed(key), value);
          copied.add(1);
        });
      }
    }
    for await (const { events } of mirror.updates()) {
      for (const batch of batches(events, opsMax)) {
        await target.kv.txn({ success: batch.map((event) => operation(event, renamed)) });
        copied.add(batch.length);
      }
    }
  } finally {
    clearInterval(timer);
    copied.end();
  }
}

/** Returns a function that replaces the prefix `from` of a key with `to`. */
function keyRenamer(from: string, to: string): (key: Uint8Array) => Uint8Array {
  const before = toBytes(from);
  const after = toBytes(to);
  return (key) => Buffer.concat([after, key.subarray(before.length)]);
}

/** A batch holds changes of only one revision, because a transaction may write a key only once. */
function* batches(events: readonly mvccpb.Event[], opsMax: number): Generator<mvccpb.Event[]> {
  let batch: mvccpb.Event[] = [];
  for (const event of events) {
    const first = batch[0]?.kv?.modRevision;
    const isNext = first !== undefined && (event.kv?.modRevision ?? 0) > first;
    if (batch.length > 0 && (isNext || batch.length === opsMax)) {
      yield batch;
      batch = [];
    }
    batch.push(event);
  }
  if (batch.length > 0) yield batch;
}

function operation(
  { type, kv }: mvccpb.Event,
  renamed: (key: Uint8Array) => Uint8Array,
): rpcpb.RequestOp {
  const key = renamed(kv?.key ?? Buffer.alloc(0));
  if (type === 1) {
    return rpcpb.newRequestOp({ requestDeleteRange: rpcpb.newDeleteRangeRequest({ key }) });
  }
  const value = kv?.value ?? Buffer.alloc(0);
  return rpcpb.newRequestOp({ requestPut: rpcpb.newPutRequest({ key, value }) });
}

/** Counts copied keys for the periodic line on stdout and for the progress line. */
class CopiedKeys {
  readonly #out: Output;
  readonly #progress: Progress;
  #total = 0;

  constructor(out: Output) {
    this.#out = out;
    this.#progress = new Progress(out);
  }

  add(count: number): void {
    this.#total += count;
    this.#progress.count("mirroring", this.#total, "keys");
  }

  print(): void {
    this.#progress.end();
    this.#out.text(`${this.#total}\n`);
  }

  end(): void {
    this.#progress.end();
  }
}
