// Each remote storage over HTTPS, through tinyproxy.

import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { lacksTinyproxy, startTinyproxy } from "../../../rigs/network/tinyproxy.ts";
import { startAzurite, startGcs } from "../../../rigs/storage/cloud-emulators.ts";
import { S3Server } from "../../../rigs/storage/s3-server.ts";
import { authority, leaf, writePair, writeText } from "../../../rigs/tls/certificates.ts";
import { startJobWith } from "../../process/backup/backup-rig.ts";
import { destinationContract, openByFlags } from "./contract.ts";

if (lacksTinyproxy) test("storages through a proxy", { skip: lacksTinyproxy });
else await register();

async function register(): Promise<void> {
  const stack = new AsyncDisposableStack();
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "quoin-proxy-"))).path;
  const ca = authority("storage");
  const pair = leaf(ca);
  const caFile = writeText(folder, "ca.crt", ca.cert);
  const proxy = stack.use(await startTinyproxy());
  const tls = { ...writePair(folder, "s3", pair), ca: ca.cert };
  const server = stack.use(await S3Server.start({ tls }));
  await server.createBucket("backups");
  const s3Flags = { "s3-bucket": "backups", "s3-endpoint": server.endpoint };
  const storages = {
    s3: { endpoint: server.endpoint, flags: s3Flags, env: server.env },
    gcs: stack.use(await startGcs({ cert: pair.cert, key: pair.key })),
    azure: stack.use(await startAzurite({ cert: pair.cert, key: pair.key })),
  };
  after(() => stack.disposeAsync());

  for (const [kind, storage] of Object.entries(storages)) {
    const flags = { ...storage.flags, [`${kind}-ca-file`]: caFile };
    const env = { ...storage.env, HTTPS_PROXY: proxy.url };
    destinationContract(`${kind} through a proxy`, {
      open: (prefix, signal) => openByFlags({ ...flags, [`${kind}-prefix`]: prefix }, env, signal),
      locks: kind === "gcs",
    });

    // The libraries read the process's variables too, so this needs a process.
    test(`${kind}: a Job obeys HTTPS_PROXY and NO_PROXY, and hides the password`, async () => {
      const list = async (more: NodeJS.ProcessEnv) => {
        const before = proxy.tunnelsTo(storage.endpoint);
        const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
        const job = await startJobWith({ ...env, ...more }, "list", "--cluster=a/b", ...args).ended;
        return { ...job, isProxied: proxy.tunnelsTo(storage.endpoint) > before };
      };
      for (const NO_PROXY of ["example.test", "example.test,127.0.0.0/8"]) {
        const { code, isProxied, log } = await list({ NO_PROXY });
        assert.deepEqual([code, isProxied], [0, NO_PROXY === "example.test"], log);
      }
      const { report, log } = await list({ HTTPS_PROXY: proxy.url.replace("secret", "password") });
      assert.match(`${report?.reason} ${report?.message}`, /^DestinationUnreachable .*HTTPS_PROXY/);
      assert.doesNotMatch(`${report?.message} ${log}`, /not-a-password/);
    });
  }
}
