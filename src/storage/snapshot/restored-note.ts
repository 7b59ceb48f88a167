// The file `member/restored`, which names the folder of a restore's log. The first start removes it.

import { resolve } from "node:path";
import type { Disk } from "../../ports/index.ts";

/** Linux's PATH_MAX. */
const pathBytesMax = 4096;

export const restoredPath = (member: string): string => `${member}/restored`;

/** The caller syncs the directory. */
export async function writeRestoredNote(disk: Disk, member: string, walDir: string): Promise<void> {
  const file = await disk.open(restoredPath(member), { create: true });
  await file.writeDurably([Buffer.from(resolve(walDir))], 0).finally(() => file.close());
}

/** An absolute path. Undefined if the member was not restored, or has been started since. */
export async function readRestoredLogDir(disk: Disk, member: string): Promise<string | undefined> {
  if (!(await disk.exists(restoredPath(member)))) return undefined;
  const file = await disk.open(restoredPath(member), { readOnly: true });
  return Buffer.from(await file.read(0, pathBytesMax).finally(() => file.close())).toString();
}
