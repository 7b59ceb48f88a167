/** Exports etcdctl and etcdutl. The caller supplies the operations on files. */
export type { NewMember } from "./commands/offline/new-member.ts";
export type {
  OnProgress,
  SnapshotFileWork,
} from "./commands/offline/snapshot-file.ts";
export { runEtcdutl, type UtilWork } from "./etcdutl.ts";
export { runEtcdctl } from "./main.ts";
