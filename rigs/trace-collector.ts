// An OpenTelemetry collector on loopback, which keeps the spans that it gets by OTLP over gRPC.

import protobuf from "protobufjs";
import { createClock, createLogger } from "../src/io/index.ts";
import { type Method, RpcServer } from "../src/rpc/index.ts";

/** The fields of opentelemetry-proto that the tests read. */
const exportRequest = protobuf
  .parse(`syntax = "proto3";
    message Request { repeated ResourceSpans resources = 1; }
    message ResourceSpans { Resource resource = 1; repeated ScopeSpans scopes = 2; }
    message Resource { repeated Pair attributes = 1; }
    message ScopeSpans { repeated Span spans = 2; }
    message Span {
      bytes trace = 1; bytes id = 2; string state = 3; bytes parent = 4; string name = 5;
      int32 kind = 6; repeated Pair attributes = 9; Status status = 15;
    }
    message Status { string message = 2; int32 code = 3; }
    message Pair { string key = 1; Value value = 2; }
    message Value { oneof of { string text = 1; bool flag = 2; int64 integer = 3; } }`)
  .root.lookupType("Request");

type Pairs = readonly { key: string; value: object }[];
type Texts = Readonly<Record<string, string>>;

/** IDs are hexadecimal, and all attributes are text. */
export interface CollectedSpan {
  readonly resource: Texts;
  readonly trace: string;
  readonly id: string;
  readonly parent: string;
  readonly state: string;
  readonly name: string;
  readonly kind: number;
  readonly attributes: Texts;
  readonly isFailed: boolean;
}

const texts = (pairs: Pairs): Texts =>
  Object.fromEntries(pairs.map(({ key, value }) => [key, String(Object.values(value)[0])]));

function* spansOf(request: Uint8Array): Generator<CollectedSpan> {
  const hex = (bytes: Uint8Array = new Uint8Array()): string => Buffer.from(bytes).toString("hex");
  const decoded = exportRequest.decode(request);
  const { resources } = exportRequest.toObject(decoded, { longs: String, arrays: true });
  for (const { resource, scopes } of resources) {
    for (const span of scopes.flatMap((scope: { spans: unknown[] }) => scope.spans)) {
      yield {
        resource: texts(resource.attributes),
        trace: hex(span.trace),
        id: hex(span.id),
        parent: hex(span.parent),
        state: span.state ?? "",
        name: span.name,
        kind: span.kind,
        attributes: texts(span.attributes),
        isFailed: span.status?.code === 2,
      };
    }
  }
}

export class TraceCollector implements AsyncDisposable {
  readonly spans: CollectedSpan[] = [];
  /** The export requests as they came. */
  readonly requests: Buffer[] = [];
  /** While true, requests get no answer. */
  isStalled = false;
  address = "";
  readonly #server: RpcServer;

  private constructor() {
    const take: Method = {
      kind: "unary",
      handle: (request, call) => {
        this.requests.push(Buffer.from(request));
        if (this.isStalled) return;
        this.spans.push(...spansOf(request));
        call.respond(new Uint8Array());
      },
    };
    this.#server = new RpcServer({
      methods: new Map([["/opentelemetry.proto.collector.trace.v1.TraceService/Export", take]]),
      clock: createClock(),
      logger: createLogger({ level: "error" }),
    });
  }

  static async start(port = 0): Promise<TraceCollector> {
    const collector = new TraceCollector();
    collector.address = (await collector.#server.listen({ host: "127.0.0.1", port })).address;
    return collector;
  }

  /** The flags that make a member send its spans here. */
  get flags(): string[] {
    return ["--enable-distributed-tracing", `--distributed-tracing-address=${this.address}`];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.close();
  }
}
