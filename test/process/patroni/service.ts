// A stand-in for a cluster's client Service.

import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";

export interface Backend {
  readonly clientPort: number;
  readonly metricsPort: number;
}

/** The readiness probe of the operator's pods. */
const probe = { periodMs: 1000, timeoutMs: 3000, failureThreshold: 5 };

/** Gives new connections to the ready members in turn. An open connection stays with its member. */
export async function startService(
  backends: readonly Backend[],
): Promise<Disposable & { readonly host: string }> {
  const pods = backends.map((backend) => ({ ...backend, failures: 0 }));
  const timer = setInterval(() => {
    for (const pod of pods) {
      void isReady(pod).then((passed) => {
        pod.failures = passed ? 0 : pod.failures + 1;
      });
    }
  }, probe.periodMs);
  let turn = 0;
  const server = createServer((client) => {
    const ready = pods.filter((pod) => pod.failures < probe.failureThreshold);
    const pod = ready[turn++ % ready.length];
    if (pod === undefined) client.destroy();
    else pipeline(client, connect(pod.clientPort, "127.0.0.1"), client, () => client.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      clearInterval(timer);
      server.close();
    },
  };
}

export async function isReady({ metricsPort }: Backend): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(probe.timeoutMs);
    const response = await fetch(`http://127.0.0.1:${metricsPort}/readyz`, { signal });
    await response.text();
    return response.ok;
  } catch {
    return false;
  }
}
