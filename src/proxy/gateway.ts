// `etcd gateway start`: joins each client's connection to one of the endpoints, in turn.

import { connect, type Socket } from "node:net";
import type { Invocation } from "../cli/index.ts";
import { parseEndpoint } from "../client/index.ts";
import { dialLookup } from "../dns/index.ts";
import { explainDial } from "../lib/network/connection-failure.ts";
import type { HostAndPort } from "../lib/network/host-port.ts";
import {
  checkEndpoints,
  dialTimeoutMs,
  findEndpoints,
  listenFor,
  splitAddress,
} from "./addresses.ts";
import { delayMs } from "./flags.ts";
import { type Drain, defaultLimitFlags, type ProxyHost } from "./host.ts";

interface GatewayTarget extends HostAndPort {
  readonly address: string;
  /** Until then, it is tried only after all others. */
  avoidedUntilMs: number;
}

/** What etcd makes of --retry-delay=0. */
const zeroRetryMs = 300_000;
const keepAliveMs = 30_000;

export async function startGateway(invocation: Invocation, host: ProxyHost): Promise<Drain> {
  const { flags } = invocation;
  const { clock, logger } = host;
  const where = splitAddress(flags.string("listen-addr"), "listen-addr");
  const retryMs = delayMs(flags, "retry-delay") || zeroRetryMs;
  const endpoints = (await findEndpoints(invocation, "trusted-ca-file", host)).map(
    (endpoint) => parseEndpoint(endpoint).target,
  );
  const targets: GatewayTarget[] = endpoints.map((address) => ({
    ...splitAddress(address, "endpoints"),
    address,
    avoidedUntilMs: 0,
  }));
  await checkEndpoints(where, endpoints);
  const isAvoided = (target: GatewayTarget): boolean => target.avoidedUntilMs > clock.nowMs();

  /** `targets` is kept in the order of their last use. */
  const join = (client: Socket, failed: readonly GatewayTarget[]): void => {
    const left = targets.filter((it) => !failed.includes(it));
    const target = left.find((it) => !isAvoided(it)) ?? left[0];
    if (target === undefined) return void client.destroy();
    targets.push(...targets.splice(targets.indexOf(target), 1));
    splice(client, target, (error) => {
      if (!isAvoided(target)) {
        logger.warn("deactivated endpoint", {
          address: target.address,
          error: error.message || explainDial(error),
        });
      }
      target.avoidedUntilMs = clock.nowMs() + retryMs;
      join(client, [...failed, target]);
    });
  };
  const listener = await listenFor("listen-addr", host, {
    where,
    tls: undefined,
    // Each client takes two file descriptors.
    connectionsMax: Math.floor(host.limits(defaultLimitFlags).connections / 2),
    onSocket: (client) => {
      client.on("error", () => undefined);
      join(client, []);
    },
  });
  logger.info("ready to proxy client requests", { address: listener.address, endpoints });
  return () => listener.close();
}

/** Copies both ways, at the pace of the reader. Calls `onFailure` if it cannot connect. */
function splice(client: Socket, target: GatewayTarget, onFailure: (error: Error) => void): void {
  const { host, port } = target;
  const member = connect({ host, port, lookup: dialLookup, noDelay: true, allowHalfOpen: true });
  const abandon = (): void => void member.destroy();
  const fail = (error: Error): void => {
    client.off("close", abandon);
    if (!client.destroyed) onFailure(error);
  };
  member.setTimeout(dialTimeoutMs, () => member.destroy(new Error("timed out while connecting")));
  member.once("error", fail);
  client.once("close", abandon);
  member.once("connect", () => {
    target.avoidedUntilMs = 0;
    member.setTimeout(0).setKeepAlive(true, keepAliveMs);
    member.off("error", fail).on("error", () => client.destroy());
    // A client that has closed in order may have left bytes that are still to be written.
    client.off("close", abandon).once("close", (hadError) => hadError && abandon());
    client.pipe(member).pipe(client);
  });
}
