/** Raft as a pure state machine, with etcd's message types. See src/core/raft/DESIGN.md. */
export { asConfChangeV2 } from "./conf-change.ts";
export {
  type BootState,
  type Config,
  emptyBoot,
} from "./config.ts";
export { entryBytes, LostEntries } from "./log.ts";
export { RawNode } from "./raw-node.ts";
export type {
  LogPart,
  LogRead,
  ProposeResult,
  ReadIndexResult,
  ReadState,
  Ready,
  SoftState,
} from "./ready.ts";
export type { ProgressStatus, Status } from "./status.ts";
export type { Snapshot } from "./types.ts";
export {
  type ConfChange,
  type ConfChangeSingle,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
} from "./types.ts";
