/** grpc.health.v1.Health: the one service "" is serving, unless the member refuses clients. Source: etcd v3rpc/health.go, grpc-go health/server.go. */
import { healthpb } from "../../proto/index.ts";
import { type Method, Status, type StreamCall } from "../../rpc/index.ts";
import { decodeOrFail, unary } from "../v3/context.ts";
import type { ApiContext } from "../v3/types.ts";

export function healthMethods(ctx: ApiContext): [string, Method][] {
  return [
    ["/grpc.health.v1.Health/Check", checkMethod(ctx)],
    ["/grpc.health.v1.Health/List", listMethod(ctx)],
    [
      "/grpc.health.v1.Health/Watch",
      { kind: "stream", type: "server_stream", open: (call) => watch(ctx, call) },
    ],
  ];
}

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = healthpb.ServingStatus;
const statusOf = ({ member }: ApiContext): healthpb.HealthCheckResponse => ({
  status: member.refusal === undefined ? SERVING : NOT_SERVING,
});
/** The service name for the whole server. It is the only known name. */
const everything = "";

const checkMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    healthpb.decodeHealthCheckRequest,
    ({ service }, reply, _bytes, call) => {
      if (service === everything)
        reply(undefined, healthpb.encodeHealthCheckResponse(statusOf(ctx)));
      else call.fail(Status.notFound, "unknown service");
    },
    { access: "own" },
  );

const listMethod = (ctx: ApiContext): Method =>
  unary(
    ctx,
    healthpb.decodeHealthListRequest,
    (_request, reply) => {
      const statuses = [{ key: everything, value: statusOf(ctx) }];
      reply(undefined, healthpb.encodeHealthListResponse({ statuses }));
    },
    { access: "own" },
  );

/** Sends the status, and again when it changes. */
function watch(ctx: ApiContext, call: StreamCall): void {
  call.onMessage = (bytes) => {
    call.onMessage = undefined;
    const request = decodeOrFail(call, healthpb.decodeHealthCheckRequest, bytes);
    if (request === undefined) return;
    const isKnown = request.service === everything;
    const send = (): void => {
      const response = isKnown ? statusOf(ctx) : { status: SERVICE_UNKNOWN };
      call.send(healthpb.encodeHealthCheckResponse(response));
    };
    send();
    if (isKnown) call.onCancel = ctx.member.onRefusalChange(send);
  };
}
