/**
 * Samples, batches and encodes spans with OpenTelemetry's packages. It is loaded only when tracing
 * is on. It imports no code of Quoin, because a bundle would then initialize that code lazily too.
 */
import { type Attributes, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { ExportResultCode, W3CTraceContextPropagator } from "@opentelemetry/core";
import { ProtobufTraceSerializer } from "@opentelemetry/otlp-transformer";
import { resourceFromAttributes } from "@opentelemetry/resources";
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  type SpanExporter,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import type { CallSpan, Spans, SpansOptions } from "./types.ts";

/** Further spans are dropped. One batch at a time is on its way to the collector. */
const queuedSpansMax = 2048;
const batchSpansMax = 512;
const batchDelayMs = 1000;
const scope = "go.etcd.io/etcd";

export function createSpans({ serviceName, instanceId, samplingRate, send }: SpansOptions): Spans {
  const exporter: SpanExporter = {
    export: (spans, done) =>
      void send(ProtobufTraceSerializer.serializeRequest(spans) ?? new Uint8Array()).then(() =>
        done({ code: ExportResultCode.SUCCESS }),
      ),
    shutdown: async () => undefined,
  };
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      "service.name": serviceName,
      ...(instanceId === "" ? {} : { "service.instance.id": instanceId }),
    }),
    sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(samplingRate / 1e6) }),
    spanProcessors: [
      new BatchSpanProcessor({
        exporter,
        maxQueueSize: queuedSpansMax,
        maxExportBatchSize: batchSpansMax,
        scheduledDelayMillis: batchDelayMs,
      }),
    ],
  });
  const tracer = provider.getTracer(scope);
  const propagator = new W3CTraceContextPropagator();
  return {
    begin(name, metadata, describe): CallSpan | undefined {
      if (samplingRate === 0 && metadata.get("traceparent") === undefined) return undefined;
      const caller = propagator.extract(ROOT_CONTEXT, metadata, {
        get: (carrier, key) => carrier.get(key),
        keys: () => [],
      });
      const attributes: Attributes = { "rpc.system.name": "grpc", "rpc.method": name };
      const span = tracer.startSpan(name, { kind: SpanKind.SERVER, attributes }, caller);
      if (!span.isRecording()) return undefined;
      const work = describe?.();
      const child =
        work &&
        tracer.startSpan(work.name, { attributes: work.attributes }, trace.setSpan(caller, span));
      return {
        end(status, fault) {
          if (!span.isRecording()) return;
          child?.end();
          span.setAttribute("rpc.response.status_code", status);
          if (fault !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: fault });
          span.end();
        },
      };
    },
    close: () => provider.shutdown(),
  };
}
