// Sends a member's spans to an OpenTelemetry collector, by OTLP over gRPC.

import { loadSpans, type Spans } from "../../api/index.ts";
import { Client, type Method } from "../../client/index.ts";
import { messageOf } from "../../lib/caught.ts";
import type { Clock, Logger } from "../../ports/index.ts";
import type { ServerConfig } from "../../server/config/index.ts";

const exportTraces: Method<Uint8Array, void> = {
  path: "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
  idempotent: false,
  encode: (request) => request,
  decode: () => undefined,
};
/** A batch that the collector has not taken by then is dropped. */
const exportMs = 10_000;
/** How long a stopping member waits for the collector. */
const flushMs = 500;
const responseBytesMax = 64 * 1024;

/** Undefined if tracing is off. Nothing that the collector does can fail or delay a call. */
export async function openTracing(
  { tracing }: ServerConfig,
  clock: Clock,
  logger: Logger,
): Promise<Spans | undefined> {
  const { enabled, address, serviceName, instanceId, samplingRate } = tracing;
  if (!enabled) return undefined;
  const collector = new Client({
    endpoints: [address],
    requestTimeoutMs: exportMs,
    receiveMessageBytes: responseBytesMax,
  });
  /** Whether the last export failed. Only a change is logged. */
  let isFailing = false;
  const exportOnce = async (request: Uint8Array): Promise<void> => {
    try {
      await collector.call(exportTraces, request);
      if (isFailing) logger.info("the trace collector takes spans again", { address });
      isFailing = false;
    } catch (error) {
      const fields = { address, error: messageOf(error) };
      if (!isFailing) logger.warn("dropping spans, because the trace collector fails", fields);
      isFailing = true;
    }
  };
  /** OpenTelemetry's shutdown does not wait for a batch that is already on its way. */
  let lastExport = Promise.resolve();
  const send = (request: Uint8Array): Promise<void> => {
    lastExport = exportOnce(request);
    return lastExport;
  };
  const spans = await loadSpans({ serviceName, instanceId, samplingRate, send });
  logger.info("distributed tracing setup enabled", { address });
  const close = async (): Promise<void> => {
    const late = Promise.withResolvers<void>();
    const cancel = clock.after(flushMs, late.resolve);
    await Promise.race([Promise.all([lastExport, spans.close()]), late.promise]);
    cancel();
    collector.close();
  };
  return { ...spans, close };
}
