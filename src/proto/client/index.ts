/** The codecs that clients need. Command-line tools import this, to avoid loading the others. */
export { type EtcdErrorCode, etcdErrorByText } from "../errors.ts";
export type * as authpb from "../gen/authpb.ts";
export type * as mvccpb from "../gen/mvccpb.ts";
// Import values from gen/rpcpb.ts directly: src/ctl/DESIGN.md#start-up-time.
export type * as rpcpb from "../gen/rpcpb.ts";
export { Reader } from "../wire.ts";
