/** Makes the reads of a serving member's WAL slow, and gives some of them a flipped bit or an error. */
import { systemError } from "../ports/disk.ts";
import type { World2 } from "./cluster.ts";

export function troubleLogReads(w: World2): void {
  const random = w.world.random.fork("log reads");
  w.onBoot.push((host) => {
    const { wal } = host.log as NonNullable<typeof host.log>;
    const { actor } = host;
    const { faults } = host.disk;
    const read = wal.read.bind(wal);
    wal.read = async (request) => {
      if (!host.up || request.after < wal.readableAfter) return await read(request);
      w.happened("to" in request ? "log read for a follower" : "log read for an archiver");
      return await read(request).finally(() => {
        if (request.after < wal.readableAfter) w.happened("log is cut during a read");
      });
    };
    faults.onRead = async (path, bytes) => {
      if (actor.dead || !host.up || w.calm || !path.endsWith(".wal")) return;
      if (random.chance(30)) {
        w.happened("log read is slow");
        const us = random.pick([5_000, 200_000, 3_000_000]);
        await new Promise<void>((resolve) => w.world.after(us, actor, "slow log read", resolve));
      }
      const end = bytes.findLastIndex((byte) => byte !== 0);
      if (end < 0 || !random.chance(10)) return;
      w.happened("log read is damaged");
      faults.happened++;
      if (random.chance(30)) throw systemError("EIO", path);
      const at = random.between(0, end);
      bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
    };
  });
}
