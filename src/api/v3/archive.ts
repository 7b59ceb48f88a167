/** quoinpb.Archive, Quoin's own service for continuous backup. */
import { type EtcdError, quoinpb } from "../../proto/index.ts";
import type { Method, StreamCall } from "../../rpc/index.ts";
import { requireRoot } from "./access.ts";
import { currentHeader, decodeOrFail, fail, isRefusedWithoutLeader, unary } from "./context.ts";
import type { ApiContext } from "./types.ts";

export const archiveMethods = (ctx: ApiContext): [string, Method][] => [
  [
    "/quoinpb.Archive/Follow",
    { kind: "stream", type: "server_stream", open: (call) => follow(ctx, call) },
  ],
  ["/quoinpb.Archive/Keep", keepMethod(ctx)],
  ["/quoinpb.Archive/Handover", handoverMethod(ctx)],
];

const handoverMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    quoinpb.decodeHandoverRequest,
    (request, reply, _bytes, call) => {
      ctx.member.handovers.request(
        request,
        (error, handover) => {
          if (error !== undefined) reply(error);
          else
            reply(
              undefined,
              quoinpb.encodeHandoverResponse({ header: currentHeader(ctx), handover }),
            );
        },
        call,
      );
    },
    { access: "root", onLearner: () => true },
  );

const keepMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    quoinpb.decodeKeepRequest,
    (request, reply) => {
      ctx.member.archive.keep(request).then(
        (kept) => {
          reply(undefined, quoinpb.encodeKeepResponse({ header: currentHeader(ctx), ...kept }));
        },
        (error: unknown) => reply(error as EtcdError),
      );
    },
    { access: "root", onLearner: () => true },
  );

function follow(ctx: ApiContext, call: StreamCall): void {
  if (isRefusedWithoutLeader(ctx, call)) return;
  const left = new AbortController();
  let wake = (): void => undefined;
  call.onDrain = () => wake();
  call.onCancel = () => {
    left.abort();
    wake();
  };
  call.onMessage = (bytes) => {
    call.onMessage = undefined;
    const request = decodeOrFail(call, quoinpb.decodeFollowRequest, bytes);
    if (request !== undefined) stream(request).catch((error: unknown) => fail(call, error));
  };

  /** The state of authentication in which the caller was last found to be root. */
  let checkedAt: string | undefined;

  /** The stream never ends by itself, so it must notice that its user has lost the role. */
  async function stayRoot(): Promise<void> {
    const { enabled, revision } = ctx.member.state.auth.store;
    const now = `${enabled} ${revision}`;
    if (now === checkedAt) return;
    await new Promise((resolve, reject) => requireRoot(ctx, call, reject, resolve));
    checkedAt = now;
  }

  async function stream(request: quoinpb.FollowRequest): Promise<void> {
    await stayRoot();
    for await (const batch of ctx.member.archive.follow(request, left.signal)) {
      await stayRoot();
      if (call.ended) return;
      const present = ctx.member.state.handover;
      const handover = present.index > 0 ? present : undefined;
      const message = quoinpb.encodeFollowResponse({ header: currentHeader(ctx), batch, handover });
      if (call.send(message)) continue;
      if (call.ended) return;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  }
}
