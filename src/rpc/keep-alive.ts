/** Detects dead connections by pinging (grpc-go: keepalive.ServerParameters, ClientParameters). */

interface KeepAliveOptions {
  /** Send a ping after this many milliseconds without traffic. Drop after `timeoutMs` more. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly nowMs: () => number;
  /** When anything last came from the peer. */
  readonly lastReceivedMs: () => number;
  /** No ping is sent while this returns true. */
  readonly isIdle?: () => boolean;
  /** Timers that end with the connection. */
  readonly after: (ms: number, f: () => void) => void;
  readonly ping: () => void;
  readonly drop: () => void;
}

/** Watches one connection until its timers are cancelled. An interval or timeout of 0 turns this off. */
export function keepAlive(options: KeepAliveOptions): void {
  const { intervalMs, timeoutMs, nowMs, lastReceivedMs, after, ping, drop } = options;
  if (intervalMs <= 0 || timeoutMs <= 0) return;
  const wait = (ms: number): void => after(ms, check);
  const check = (): void => {
    const now = nowMs();
    const silentMs = now - lastReceivedMs();
    if (silentMs < intervalMs) {
      wait(intervalMs - silentMs);
      return;
    }
    if (options.isIdle?.() === true) {
      wait(intervalMs);
      return;
    }
    ping();
    after(timeoutMs, () => {
      if (lastReceivedMs() < now) drop();
      else wait(intervalMs);
    });
  };
  wait(intervalMs);
}
