// Reports to systemd, podman and other service managers that use Type=notify. See sd_notify(3) and
// sd_watchdog_enabled(3).

import { constants } from "node:os";
import { messageOf } from "../../lib/caught.ts";
import type { Cancel, Clock, Logger } from "../../ports/index.ts";
import { loadKoffi } from "../koffi.ts";

/** Sends one message. Returns errno, or 0 on success. */
type Send = (message: string) => number;

/** The delay before a retry when the service manager's queue is full. */
const retryMs = 100;

interface NotifierOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sends this process's state to the service manager. */
export class Notifier {
  readonly #options: NotifierOptions;
  readonly #send: Send;
  #cancelReady: Cancel = () => undefined;
  #isStopping = false;

  constructor(options: NotifierOptions, send: Send) {
    this.#options = options;
    this.#send = send;
  }

  /** Reports that the member serves clients, then pings the watchdog twice per timeout. */
  ready(): void {
    if (this.#isStopping) return;
    const error = this.#send("READY=1");
    // Without this message the service manager would end the service.
    if (error === constants.errno.EAGAIN) {
      this.#cancelReady = this.#options.clock.after(retryMs, () => this.ready());
      return;
    }
    this.#logResult(error);
    const timeoutMs = watchdogMs(this.#options.env);
    if (timeoutMs !== undefined) this.#watch(timeoutMs / 2);
  }

  /** Reports that the process is shutting down. */
  stopping(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#cancelReady();
    this.#send("STOPPING=1");
  }

  #watch(everyMs: number): void {
    this.#send("WATCHDOG=1");
    this.#options.clock.after(everyMs, () => this.#watch(everyMs));
  }

  #logResult(error: number): void {
    const { logger } = this.#options;
    if (error === 0) logger.info("successfully notified init daemon");
    else logger.error("failed to notify systemd for readiness", { error: nameOf(error) });
  }
}

/**
 * Returns undefined without loading koffi if NOTIFY_SOCKET is not set. If the socket cannot be opened,
 * it logs the error and returns undefined.
 */
export function openNotifier(o: NotifierOptions): Notifier | undefined {
  const address = o.env["NOTIFY_SOCKET"];
  if (address === undefined || address === "") return undefined;
  try {
    return new Notifier(o, openSocket(address));
  } catch (error) {
    const fields = { "notify-socket": address, error: messageOf(error) };
    o.logger.error("failed to notify systemd for readiness", fields);
    return undefined;
  }
}

/** The watchdog's timeout, or undefined if this process has no watchdog. */
function watchdogMs(env: NodeJS.ProcessEnv): number | undefined {
  const pid = env["WATCHDOG_PID"];
  if (pid !== undefined && pid !== String(process.pid)) return undefined;
  const microseconds = env["WATCHDOG_USEC"] ?? "";
  return /^\d*[1-9]\d*$/.test(microseconds) ? Number(microseconds) / 1000 : undefined;
}

/**
 * Opens a Unix datagram socket through libc, because Node has datagram sockets only for UDP. koffi
 * makes the calls: it is maintained and installs without a compiler.
 */
function openSocket(address: string): Send {
  const to = socketAddress(address);
  const koffi = loadKoffi();
  const libc = koffi.load(null);
  const socket = libc.func("int socket(int domain, int type, int protocol)");
  const sendto = libc.func(
    "intptr_t sendto(int fd, const void *bytes, size_t length, int flags, const void *to, uint32_t to_length)",
  );
  const unix = 1;
  const datagram = 2;
  const closeOnExec = 0o2000000;
  const dontWait = 0x40;
  const noSignal = 0x4000;
  const fd = socket(unix, datagram | closeOnExec, 0) as number;
  if (fd < 0) throw new Error(nameOf(koffi.errno()));
  return (message) => {
    const bytes = Buffer.from(message);
    const sent = sendto(fd, bytes, bytes.length, dontWait | noSignal, to, to.length) as number;
    return sent < 0 ? koffi.errno() : 0;
  };
}

/** sockaddr_un: the family, followed by a path or by a zero byte and an abstract name (unix(7)). */
function socketAddress(address: string): Buffer {
  const path = Buffer.from(address);
  if (!/^[/@]./.test(address) || path.length > 107) {
    throw new Error("NOTIFY_SOCKET must be a path of up to 107 bytes that begins with / or @");
  }
  if (address.startsWith("@")) path[0] = 0;
  const family = Buffer.from(new Uint16Array([1]).buffer);
  return Buffer.concat([family, path]);
}

function nameOf(error: number): string {
  const found = Object.entries(constants.errno).find(([, number]) => number === error);
  return found?.[0] ?? `error ${error}`;
}
