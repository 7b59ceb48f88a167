// Keeps disk space for the member, in case other programs fill the file system (src/assembly/DESIGN.md#the-reserve).

import { constants } from "node:fs";
import { type FileHandle, open, stat, statfs } from "node:fs/promises";
import { messageOf } from "../../lib/caught.ts";
import type { Logger, SpaceReserve } from "../../ports/index.ts";
import { memtableBytesFor, spareMemtables } from "../../storage/backend/index.ts";
import { fallocate, tmpfsType } from "./allocate.ts";

/** O_TMPFILE on x64 and arm64. The file has no name, so the kernel frees it when the process ends. */
const unnamedFile = 0o20000000 | constants.O_DIRECTORY | constants.O_RDWR;
/** What is released is open to other programs too, so the log gets it in parts. */
const parts = 16;
/** A merge that needs the released space should end before the reserve is taken again. */
const refillMs = 600_000;

export class ReserveFile implements SpaceReserve {
  readonly #logger: Logger;
  #file: FileHandle | undefined;
  #device: number | undefined;
  #wantedBytes = 0;
  #fullBytes = 0;
  #heldBytes = 0;
  /** The free space that only root may use. */
  #rootBytes = 0;
  /** Changes of the file run one at a time. */
  #changes: Promise<unknown> = Promise.resolve();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The size of a whole reserve. It is 0 until the first attempt to take one has ended. */
  get wantedBytes(): number {
    return this.#wantedBytes;
  }

  /**
   * Takes the reserve whenever there is ample room. `dir` is a folder of the engines. A failure is final,
   * because each further try could use up a user's quota for a moment.
   */
  keepIn(dir: string): void {
    this.#inTurn(() => this.#fill(dir)).then(
      () => setTimeout(() => this.keepIn(dir), refillMs).unref(),
      (error: unknown) =>
        this.#logger.info("cannot reserve disk space", { error: messageOf(error) }),
    );
  }

  async heldBytesAt(dir: string): Promise<number> {
    if (this.#heldBytes === 0 || (await stat(dir)).dev !== this.#device) return 0;
    const { bavail, bfree, frsize } = await statfs(dir);
    // Freed blocks first make up for what root has used of its share.
    const owedBytes = bavail > 0 ? 0 : Math.max(0, this.#rootBytes - bfree * frsize);
    return Math.max(0, this.#heldBytes - owedBytes);
  }

  release(bytes: number): Promise<boolean> {
    return this.#inTurn(async () => {
      if (this.#file === undefined || this.#heldBytes === 0) return false;
      if (this.#heldBytes === this.#fullBytes) {
        const advice = "free space now, because the member exits when it has no space left";
        this.#logger.warn(`the disk is full, and the member uses its reserve; ${advice}`, {
          "reserve-bytes": this.#heldBytes,
        });
      }
      const leftBytes = this.#heldBytes - Math.max(bytes, this.#fullBytes / parts);
      this.#heldBytes = Math.max(0, Math.floor(leftBytes));
      await this.#file.truncate(this.#heldBytes);
      // ext4 reuses the blocks only after its journal's commit.
      await this.#file.sync();
      return true;
    });
  }

  async #fill(dir: string): Promise<void> {
    const wantedBytes = spareMemtables * (await memtableBytesFor(`${dir}/db`));
    try {
      await this.#take(dir, wantedBytes);
    } finally {
      this.#wantedBytes = wantedBytes;
    }
  }

  async #take(dir: string, wantedBytes: number): Promise<void> {
    const { type, bavail, bfree, frsize } = await statfs(dir);
    if (type === tmpfsType || this.#heldBytes >= wantedBytes) return;
    if (bavail * frsize < 2 * wantedBytes) return;
    this.#file ??= await open(dir, unnamedFile, 0o600);
    // statfs does not show a user's quota, and the engine does not survive reaching one.
    const triedBytes = 1.5 * wantedBytes;
    await fallocate(this.#file.fd, 0, triedBytes);
    // The call may fail halfway, and some file systems allocate nothing.
    const { dev, blocks } = await this.#file.stat();
    const hasRoom = blocks * 512 >= triedBytes;
    await this.#file.truncate(hasRoom ? wantedBytes : this.#heldBytes);
    await this.#file.sync();
    if (!hasRoom) {
      if (this.#heldBytes === 0) await this.#file.close();
      throw new Error(`the file system has not allocated ${triedBytes} bytes`);
    }
    this.#device = dev;
    this.#rootBytes = (bfree - bavail) * frsize;
    this.#heldBytes = wantedBytes;
    this.#fullBytes = wantedBytes;
  }

  #inTurn<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#changes.then(change);
    this.#changes = result.catch(() => undefined);
    return result;
  }
}
