// One start of a member in this process, with the real program's boot and engines.

import { Engines } from "../../../src/assembly/disk/engines.ts";
import { ReserveFile } from "../../../src/assembly/disk/space-reserve.ts";
import { createDisk, HeldFolders } from "../../../src/io/index.ts";
import type { Engine, File } from "../../../src/ports/index.ts";
import { BootError, boot, Member, type MemberOptions } from "../../../src/server/index.ts";
import { memberOptions, memberPorts, silent } from "../../server/rig.ts";

/** A story of a few hundred writes fills several. */
export const walSegmentBytes = 48 * 1024;

/** The descriptors of held folders would outlive a start. */
class UnheldFolders extends HeldFolders {
  override hold(): void {}
}

/** Runs `use` on the started member and stops it. Rejects with the error with which the program would exit. */
export async function live<T>(
  dataDir: string,
  change: Partial<MemberOptions>,
  use: (member: Member) => Promise<T>,
  onWarning: (message: string) => void = () => undefined,
): Promise<T> {
  const fatal = Promise.withResolvers<never>();
  const logger = { ...silent, warn: onWarning };
  let member: Member | undefined;
  const engines = new Engines({
    held: new UnheldFolders(),
    logger,
    reserve: new ReserveFile(silent),
    hasBooted: () => member !== undefined,
    canWaitForSpace: () => false,
    onFatal: fatal.reject,
  });
  // An exit would close these.
  const opened: (Engine | File)[] = [];
  const noted = <R extends Engine | File>(resource: R): R => {
    opened.push(resource);
    return resource;
  };
  const disk = createDisk();
  const openFile = disk.open.bind(disk);
  disk.open = (path, how) => openFile(path, how).then(noted);
  const ports = memberPorts({
    disk,
    logger,
    walSegmentBytes,
    openEngine: (dir) => engines.open(dir).then(noted),
    onFatal: fatal.reject,
  });
  const options = memberOptions(dataDir, { v2: { compacts: false }, ...change });
  const run = async (): Promise<T> => {
    const started = new Member(options, ports, await boot(options, ports));
    member = started;
    await new Promise<void>((resolve) => {
      started.whenReady(resolve);
      started.start();
    });
    return await use(started);
  };
  process.on("uncaughtException", fatal.reject);
  try {
    return await Promise.race([fatal.promise, run()]);
  } catch (error) {
    if (!(error instanceof BootError)) engines.beforeExit(error);
    throw error;
  } finally {
    await member?.stop().catch(() => undefined);
    await Promise.allSettled(opened.map((resource) => resource.close()));
    process.off("uncaughtException", fatal.reject);
  }
}
