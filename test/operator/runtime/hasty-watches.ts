// A Kubernetes client for tests that cannot wait for a watch to end.

import { KubeApi, type Resource, type WatchEvent } from "../../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../../src/operator/types/index.ts";

/**
 * Divides both time limits of each watch by `factor`. `onEnd` gets "silent" for a clean end without
 * any event, "events" for another clean end, or the error.
 */
export function hastyWatches(
  factor: number,
  onEnd: (resource: Resource, end: string) => void,
): typeof KubeApi {
  return class extends KubeApi {
    override async *watch<T extends KubeObject>(
      ...[resource, options]: Parameters<KubeApi["watch"]>
    ): AsyncGenerator<WatchEvent<T>> {
      const timeoutSeconds = Math.ceil(options.timeoutSeconds / factor);
      const idleTimeoutMs = options.idleTimeoutMs / factor;
      const events = super.watch<T>(resource, { ...options, timeoutSeconds, idleTimeoutMs });
      let end = "silent";
      try {
        for await (const event of events) {
          end = "events";
          yield event;
        }
      } catch (error) {
        end = String(error);
        throw error;
      } finally {
        onEnd(resource, end);
      }
    }
  };
}
