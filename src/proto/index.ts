/**
 * The wire formats: record types and codecs by protobuf package. `rpcpb` is etcdserverpb.
 * Decoders throw ProtoError for invalid input.
 */
export { type ArchivedEntry, entryChecksum, packEntries, unpackEntries } from "./archive/index.ts";
export { EtcdError, type EtcdErrorCode, etcdErrorByText } from "./errors.ts";
export * as authpb from "./gen/authpb.ts";
export * as healthpb from "./gen/healthpb.ts";
export * as leasepb from "./gen/leasepb.ts";
export * as membershippb from "./gen/membershippb.ts";
export * as mvccpb from "./gen/mvccpb.ts";
export * as quoinpb from "./gen/quoinpb.ts";
export * as raftpb from "./gen/raftpb.ts";
export * as reflectionpb from "./gen/reflectionpb.ts";
export * as rpcpb from "./gen/rpcpb.ts";
export * as snappb from "./gen/snappb.ts";
export * as usagepb from "./gen/usagepb.ts";
export * as v3electionpb from "./gen/v3electionpb.ts";
export * as v3lockpb from "./gen/v3lockpb.ts";
export * as walpb from "./gen/walpb.ts";
export { plainEncoding } from "./plain-encoding.ts";
export * as requestText from "./request-text.ts";
export type { ReflectedFile, ServiceMethod } from "./services.ts";
export { decodeStoredUser } from "./stored-user.ts";
export { ProtoError, Reader, sizeCounter, sizeHalves, sizeId, sizeU32, Writer } from "./wire.ts";

/** Loads the service descriptions for JSON and reflection, and with them protobufjs. */
export const loadServices = (): Promise<typeof import("./services.ts")> => import("./services.ts");
export * as quotapb from "./gen/quotapb.ts";
export { decodeLogEntry, encodeLogEntry, isUnskippable } from "./log-entry.ts";
