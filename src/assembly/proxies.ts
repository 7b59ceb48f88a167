// Runs `etcd gateway` and `etcd grpc-proxy` with a member's limits, signals and service manager.

import { createClock, createLogger } from "../io/index.ts";
import { runProxy } from "../proxy/index.ts";
import { containerLimit } from "./member-options.ts";
import { clientLimits } from "./network/client-limits.ts";
import { endBy, handleSignals, type StopSignal } from "./process/signals.ts";
import { openNotifier } from "./process/systemd.ts";

export function main(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  const clock = createClock();
  const logger = createLogger();
  return runProxy(argv, env, {
    clock,
    logger,
    limits: (flags) => clientLimits(flags, containerLimit()),
    serve: async (drain) => {
      const stop = Promise.withResolvers<StopSignal>();
      handleSignals(stop.resolve, () => undefined);
      const notifier = openNotifier({ env, clock, logger });
      notifier?.ready();
      const signal = await stop.promise;
      logger.info("received signal; shutting down", { signal });
      notifier?.stopping();
      await drain();
      endBy(signal);
    },
  });
}
