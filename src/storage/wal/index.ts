/** The write-ahead log in `<data-dir>/member/wal`. See src/storage/wal/DESIGN.md. */

export { crc32c } from "./crc32c.ts";
export { readLog, readMetadata } from "./read.ts";
export { commitAfterGap } from "./remnant.ts";
export {
  type ChooseSnapshot,
  type WalContents,
  WalError,
  type WalOptions,
  type WalSnapshot,
} from "./types.ts";
export { Wal } from "./wal.ts";
