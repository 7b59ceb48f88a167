/** What the traced methods need from OpenTelemetry, without its types. */
import type { Metadata } from "../../rpc/index.ts";

export interface SpansOptions {
  readonly serviceName: string;
  /** Empty if there is none. */
  readonly instanceId: string;
  /** How many of a million calls begin a trace. A call that continues one follows its caller's choice. */
  readonly samplingRate: number;
  /** Takes an OTLP export request. It must never reject, and must settle within 30 seconds. */
  readonly send: (request: Uint8Array) => Promise<void>;
}

/** The child span that says what a request asks for. */
export interface RequestSpan {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string | number | boolean>>;
}

export interface CallSpan {
  /** `fault` is the message of a failure that is not the caller's. Only the first end counts. */
  end(status: string, fault: string | undefined): void;
}

export interface Spans {
  /** Undefined if the call is not sampled. `describe` runs only if it is. */
  begin(
    method: string,
    metadata: Metadata,
    describe?: () => RequestSpan | undefined,
  ): CallSpan | undefined;
  /** Sends the spans that wait. */
  close(): Promise<void>;
}
