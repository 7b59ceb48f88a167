/** As a program, resumes the replay in a folder and never ends. It prints its start and each checkpoint. */
import { type quoinpb, rpcpb } from "../../../src/proto/index.ts";
import { Replay, type ReplayPosition } from "../../../src/server/index.ts";
import { batchOf, compactionOf, putOf, replayOptions } from "./rig.ts";

/** The next entries of a log with puts, long deletes and compactions. Each depends only on its index. */
export function endlessBatch({ index }: ReplayPosition): quoinpb.LogBatch {
  const deleteRange = rpcpb.newDeleteRangeRequest({
    key: Buffer.from("k1"),
    rangeEnd: Buffer.from("k5"),
  });
  const requests = Array.from({ length: 1500 }, (_, i) => {
    const at = index + 1 + i;
    if (at % 1000 === 0) return compactionOf(Math.floor(at * 0.9));
    return at % 300 === 0 ? { deleteRange } : putOf(`k${at % 700}`, `${at}`);
  });
  return batchOf(index + 1, requests);
}

if (import.meta.main) {
  const options = replayOptions(process.argv[2] as string, { checkpointRows: 30 });
  const replay = (await Replay.open(options)) as Replay;
  for (;;) {
    process.stdout.write(`${replay.position.index}\n`);
    await replay.apply(endlessBatch(replay.position));
    await replay.checkpoint();
  }
}
