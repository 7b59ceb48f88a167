/** etcdserverpb.Maintenance. Source: etcd server/etcdserver/api/v3rpc/maintenance.go. */
import { serverVersion } from "../../core/membership/index.ts";
import { hexId, type Index, noMember, revision } from "../../core/types.ts";
import { BufferPool } from "../../lib/bytes/buffer-pool.ts";
import { varints } from "../../lib/bytes/varint.ts";
import { EtcdError, type quoinpb, requestText, rpcpb } from "../../proto/index.ts";
import { LentMessage, type Method, Status, type StreamCall } from "../../rpc/index.ts";
import type { Caller, Reply, SnapshotSource } from "../../server/index.ts";
import { requireRoot } from "./access.ts";
import {
  currentHeader,
  decodeOrFail,
  fail,
  header,
  isRefusedWithoutLeader,
  unary,
} from "./context.ts";
import { StalledError, TurnPace, untilReadOn } from "./snapshot-pace.ts";
import type { ApiContext } from "./types.ts";

/** etcd's snapshotSendBufferSize. */
const blobBytes = 32 << 10;
/** Most pages of a snapshot fit into a buffer of this size. */
const pageBytesMost = 96 << 10;

export function maintenanceMethods(ctx: ApiContext): [string, Method][] {
  const snapshotMethod: Method = {
    kind: "stream",
    type: "server_stream",
    open: (call) => snapshot(ctx, call),
  };
  return [
    ["/etcdserverpb.Maintenance/Alarm", alarmMethod(ctx)],
    ["/etcdserverpb.Maintenance/Status", statusMethod(ctx)],
    ["/etcdserverpb.Maintenance/Defragment", defragmentMethod(ctx)],
    ["/etcdserverpb.Maintenance/Hash", hashMethod(ctx)],
    ["/etcdserverpb.Maintenance/HashKV", hashKvMethod(ctx)],
    ["/etcdserverpb.Maintenance/Snapshot", snapshotMethod],
    ["/etcdserverpb.Maintenance/MoveLeader", moveLeaderMethod(ctx)],
    ["/etcdserverpb.Maintenance/Downgrade", downgradeMethod(ctx)],
  ];
}

const alarmMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeAlarmRequest,
    (request, reply, _bytes, _call, _who, account) => {
      ctx.member.proposals.alarm(
        request,
        (error, result) => {
          if (result === undefined) reply(error);
          else {
            const answer = { header: currentHeader(ctx), alarms: [...result.alarms] };
            reply(undefined, rpcpb.encodeAlarmResponse(answer));
          }
        },
        account,
      );
    },
    { access: (r) => (r.action === rpcpb.AlarmAction.GET ? "user" : "root") },
  );

/**
 * Waits out a snapshot install, so that index and revision belong together. A trailer has the data's
 * ID unless that is late, so that any user's `undo` can recognise another cluster's backup.
 */
const statusMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeStatusRequest,
    (_request, reply, _bytes, call) => {
      const { state } = ctx.member;
      state.whenWhole(() => {
        const { id, isLate } = state.backend.meta.identity ?? {};
        if (id && !isLate) call.setTrailer("quoin-data-id", id);
        reply(undefined, rpcpb.encodeStatusResponse(status(ctx)));
      });
    },
    { access: "user", onLearner: () => true },
  );

/** It has no figures, because an older operator copies it to a condition and would write each change. */
const memoryIsFull =
  "keys and leases have filled their memory: compact, delete keys or raise the memory limit";

function status(ctx: ApiContext): rpcpb.StatusResponse {
  const { member } = ctx;
  const errors = member.leader === noMember ? ["etcdserver: no leader"] : [];
  for (const a of member.state.alarms.list()) errors.push(requestText.alarm(a));
  if (member.isClosed) errors.push(new EtcdError("Closed").message);
  const { sickness, isUnready } = member.health;
  if (isUnready) errors.push(`${new EtcdError("SteppedAside").message} (${sickness?.cause})`);
  // Only beside the alarm, because tools take any error for an unhealthy member.
  if (member.state.alarms.has(rpcpb.AlarmType.NOSPACE) && member.memory.isFull()) {
    errors.push(memoryIsFull);
  }
  return rpcpb.newStatusResponse({
    header: currentHeader(ctx),
    version: serverVersion,
    leader: member.leader,
    raftIndex: member.commitIndex as Index,
    raftTerm: member.term,
    raftAppliedIndex: member.appliedIndex as Index,
    errors,
    dbSize: member.sizes.logicalBytes,
    dbSizeInUse: member.sizes.logicalBytes,
    isLearner: member.isLearner,
    storageVersion: member.storageVersion,
    dbSizeQuota: member.options.quotaBytes,
    downgradeInfo: { ...member.state.cluster.downgrade },
  });
}

/** Unlike in etcd, the member serves meanwhile. */
const defragmentMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeDefragmentRequest,
    (_request, reply, _bytes, call) => {
      defragment(ctx, call).then(
        () => reply(undefined, rpcpb.encodeDefragmentResponse({ header: undefined })),
        (error: EtcdError) => reply(error),
      );
    },
    { access: "root" },
  );

async function defragment({ member, logger, clock }: ApiContext, caller: Caller): Promise<void> {
  const { faults, measures } = member;
  const begunMs = clock.nowMs();
  logger.info("starting defragment");
  for (const name of ["defragOpenFileError", "defragdbFail"] as const) {
    const failure = await faults.hit(name);
    if (failure !== undefined) throw new Error(failure);
  }
  await faults.hit("defragBeforeCopy");
  await member.reclaimer.defragment(caller);
  await faults.hit("defragBeforeRename");
  measures.defrag.observe((clock.nowMs() - begunMs) / 1000);
  logger.info("finished defragment");
}

const hashMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeHashRequest,
    (_request, reply, _bytes, call) => {
      ctx.member.reads.hash(call).then(
        (r) => {
          const answer = { header: header(ctx, r.revision), hash: r.hash };
          reply(undefined, rpcpb.encodeHashResponse(answer));
        },
        (error: unknown) => reply(error as EtcdError),
      );
    },
    { access: "root" },
  );

const downgradeMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeDowngradeRequest,
    (request, reply) => {
      const { versions } = ctx.member;
      const answer: Reply<string> = (error, version) => {
        if (version === undefined) reply(error);
        else {
          const response = { header: currentHeader(ctx), version };
          reply(undefined, rpcpb.encodeDowngradeResponse(response));
        }
      };
      const { VALIDATE, ENABLE, CANCEL } = rpcpb.DowngradeAction;
      if (request.action === VALIDATE) versions.validate(request.version, answer);
      else if (request.action === ENABLE) versions.enable(request.version, answer);
      else if (request.action === CANCEL) versions.cancel(answer);
      else reply(new Error("etcdserver: unknown method") as EtcdError);
    },
    { access: "root" },
  );

const hashKvMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeHashKVRequest,
    (request, reply, _bytes, call) => {
      ctx.member.reads.hashKv(request.revision, call).then(
        (r) => {
          const answer = {
            header: header(ctx, r.currentRevision),
            hash: r.hash,
            compactRevision: revision(r.compactRevision),
            hashRevision: r.hashRevision,
          };
          reply(undefined, rpcpb.encodeHashKVResponse(answer));
        },
        (error: unknown) => reply(error as EtcdError),
      );
    },
    { access: "root" },
  );

const moveLeaderMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    rpcpb.decodeMoveLeaderRequest,
    (request, reply) => {
      ctx.member.leadership.move(request.targetId, (error) => {
        if (error !== undefined) reply(error);
        else {
          ctx.logger.info("leadership moved", { to: hexId(request.targetId) });
          reply(undefined, rpcpb.encodeMoveLeaderResponse({ header: undefined }));
        }
      });
    },
    { access: "root" },
  );

/**
 * Streams the snapshot in 32 KiB blobs, followed by its sha256. Unlike etcd, it adds trailers with
 * the revision and HashKV, which backups use to verify a restore, and with its place in the log. As
 * in etcd, a required leader is checked only at the start, because a backup may take long.
 */
function snapshot(ctx: ApiContext, call: StreamCall): void {
  if (isRefusedWithoutLeader(ctx, call)) return;
  let cancelled = false;
  call.onCancel = () => {
    cancelled = true;
    wake();
  };
  let wake = (): void => undefined;
  call.onDrain = () => wake();
  call.onMessage = (bytes) => {
    call.onMessage = undefined;
    if (decodeOrFail(call, rpcpb.decodeSnapshotRequest, bytes) === undefined) return;
    const refuse = (error: EtcdError): void => fail(call, error);
    requireRoot(ctx, call, refuse, () => {
      stream().catch((error: unknown) => {
        ctx.logger.warn("snapshot stream failed", { error: String(error) });
        if (error instanceof StalledError) call.fail(Status.unavailable, error.message);
        else fail(call, error);
      });
    });
  };

  async function stream(): Promise<void> {
    // Before the view is opened, which is then not older than the start of any of these holds.
    const { archive, reads } = ctx.member;
    const { histories, past } = archive.holds;
    let timeMs = 0;
    let position: Promise<quoinpb.Position | undefined> | undefined;
    const source = await reads.snapshot((index) => {
      timeMs = ctx.clock.wallMs();
      // The log may be cut while the snapshot is sent.
      position = archive.positionOfView(index);
    });
    try {
      // A member that catches up may have turned authentication on while the snapshot was opened.
      await new Promise((resolve, reject) => requireRoot(ctx, call, reject, resolve));
      const { checksum, prior } = (await position) ?? {};
      await sendAll(source);
      if (cancelled) return;
      const { revision: at, compactRevision, hashKv, keys } = source.facts();
      call.setTrailer("quoin-revision", String(at));
      call.setTrailer("quoin-compact-revision", String(compactRevision));
      call.setTrailer("quoin-hash-kv", String(hashKv));
      call.setTrailer("quoin-index", String(source.index));
      call.setTrailer("quoin-term", String(source.term));
      call.setTrailer("quoin-time-ms", String(timeMs));
      call.setTrailer("quoin-keys", String(keys));
      call.setTrailer("quoin-live-bytes", String(source.liveBytes));
      call.setTrailer("quoin-quota-bytes", String(ctx.member.options.quotaBytes));
      if (source.id) call.setTrailer("quoin-id", source.id);
      if (checksum) call.setTrailer("quoin-checksum", String(checksum));
      if (prior) call.setTrailer("quoin-prior", String(prior));
      if (past.length > 0) call.setTrailer("quoin-past", past.join(","));
      if (histories.length > 0) call.setTrailer("quoin-histories", histories.join(","));
      call.end();
    } finally {
      await source.release();
    }
  }

  async function sendAll(source: SnapshotSource): Promise<void> {
    const version = ctx.member.storageVersion;
    const facts = { "total-bytes": source.sizeBytes, "storage-version": version };
    ctx.logger.info("sending database snapshot to client", facts);
    let remaining = source.sizeBytes;
    const pool = new BufferPool(pageBytesMost);
    const versionField = rpcpb.encodeSnapshotResponse(rpcpb.newSnapshotResponse({ version }));
    const pace = new TurnPace(ctx.clock, () => ctx.member.kv.revision);
    for await (const chunk of source.chunks(pool)) {
      if (pace.isUsedUp) await pace.nextTurn();
      for (let at = 0; at < chunk.byteLength; at += blobBytes) {
        const blob = chunk.subarray(at, at + blobBytes);
        // The 32 bytes of the hash come after the file itself: remaining stays at 0.
        remaining = Math.max(0, remaining - blob.byteLength);
        const message = new LentMessage();
        message.push(blobHead(remaining, blob), blob, versionField);
        if (at + blobBytes >= chunk.byteLength) message.onWritten = () => pool.give(chunk);
        if (cancelled) return;
        if (!call.send(message) && !cancelled) {
          await untilReadOn(call, source, ctx.clock, (end) => {
            wake = end;
          });
        }
      }
    }
    ctx.logger.info("successfully sent database snapshot to client", facts);
  }
}

/** The fields of a SnapshotResponse up to the bytes of its blob, which are then sent without a copy. */
function blobHead(remainingBytes: number, blob: Uint8Array): Uint8Array {
  const blobTag = 0x1a;
  const remaining = rpcpb.encodeSnapshotResponse(rpcpb.newSnapshotResponse({ remainingBytes }));
  return Buffer.concat([remaining, varints(blobTag, blob.length)]);
}
