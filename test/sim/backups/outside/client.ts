// Replaces the client with calls to the modelled members. The real ArchiveClient's errors stay.

import { deadlineExceeded, RpcError } from "../../../../src/client/errors.ts";
import { EtcdError, quoinpb } from "../../../../src/proto/index.ts";
import type { MemberRun } from "../model/member.ts";
import { running } from "./running.ts";

export * from "../../../../src/client/archive/index.ts";
export {
  connectionProblem,
  HashedTail,
  isEtcdError,
  parseEndpoint,
} from "../../../../src/client/index.ts";
export { RpcError };

interface CallOptions {
  readonly endpoint: string;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

const unavailable = (endpoint: string) => new RpcError(14, "the connection has ended", endpoint);

/** Lets the member work, and brings its answer back over the network. */
function call<T>(
  { endpoint, timeoutMs, signal }: CallOptions,
  work: (run: MemberRun) => T | Promise<T>,
  run = running().scene.network.get(endpoint)?.run,
): Promise<T> {
  const program = running();
  const { world } = program;
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    let isAnswered = false;
    const answer = (settle: () => void): void => {
      if (isAnswered) return;
      isAnswered = true;
      if (deadline) deadline.run = undefined;
      signal?.removeEventListener("abort", abort);
      run?.calls.delete(drop);
      world.after(world.random.between(1, 5), program, settle);
    };
    const fail = (error: unknown): void => {
      const isEtcds = error instanceof EtcdError;
      answer(() => reject(isEtcds ? new RpcError(error.status, error.message, endpoint) : error));
    };
    const abort = (): void => fail(signal?.reason);
    const drop = (): void => fail(unavailable(endpoint));
    const deadline =
      timeoutMs && world.after(timeoutMs, program, () => fail(deadlineExceeded(endpoint)));
    signal?.addEventListener("abort", abort);
    if (!run?.isServing) return drop();
    run.calls.add(drop);
    if (world.nowMs < program.cutOffUntilMs) return;
    run
      .whenReachable()
      .then(() => (isAnswered ? undefined : work(run)))
      .then((value) => answer(() => resolve(value as T)), fail);
  });
}

export class Client {
  readonly endpoints: readonly string[];
  readonly kv = {
    get: (_key: string, options: CallOptions) => call(options, (run) => run.read()),
  };
  readonly cluster = {
    memberList: (options: CallOptions) => call(options, (run) => run.memberList()),
  };
  readonly maintenance = {
    status: (endpoint: string, options: Omit<CallOptions, "endpoint">) =>
      call({ ...options, endpoint }, (run) => run.status()),
    hashKv: (endpoint: string, revision: number, options: Omit<CallOptions, "endpoint">) =>
      call({ ...options, endpoint }, (run) => run.hashKv(revision)),
    async *snapshot(options: CallOptions & { onTrailers(trailers: Map<string, string>): void }) {
      const { pieces, trailers } = await call(options, (run) => run.snapshot());
      yield* pieces;
      options.onTrailers(trailers);
    },
  };

  constructor({ endpoints }: { endpoints: readonly string[] }) {
    this.endpoints = endpoints;
  }

  /** A call fails in the same way, so this would only add events. */
  async connect(): Promise<void> {}

  close(): void {}

  [Symbol.dispose](): void {}
}

export class ArchiveClient {
  keep(
    endpoint: string,
    request: Partial<quoinpb.KeepRequest>,
    options: Omit<CallOptions, "endpoint"> = {},
  ): Promise<quoinpb.KeepResponse> {
    return call({ ...options, endpoint }, (run) => run.keep(quoinpb.newKeepRequest(request)));
  }

  handover(
    endpoint: string,
    request: Partial<quoinpb.HandoverRequest>,
    options: Omit<CallOptions, "endpoint"> = {},
  ): Promise<quoinpb.HandoverResponse> {
    const whole = quoinpb.newHandoverRequest(request);
    return call({ ...options, endpoint }, (run) => run.handover(whole));
  }

  async *follow(
    endpoint: string,
    request: Partial<quoinpb.FollowRequest>,
    options: Omit<CallOptions, "endpoint"> = {},
  ): AsyncGenerator<quoinpb.FollowResponse> {
    const program = running();
    const run = program.scene.network.get(endpoint)?.run;
    const left = new AbortController();
    const stream = run?.follow(quoinpb.newFollowRequest(request), left.signal, program);
    const leave = (): void => {
      left.abort();
      stream?.return(undefined).catch(() => undefined);
    };
    void program.ended.then(leave);
    try {
      for (;;) {
        const next = await call({ ...options, endpoint }, () => stream?.next(), run);
        if (next?.done !== false) return;
        yield next.value;
      }
    } finally {
      leave();
    }
  }
}
