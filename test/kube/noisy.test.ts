// A real kube-apiserver keeps its leases, and a kube-scheduler its leadership, beside each abusive client.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { admin, findProgram, missingTools, startApiServer } from "../../rigs/kube/api-server.ts";
import {
  type Abuser,
  abusedKeys,
  abuserFlags,
  abusers,
  begun,
  enableAuth,
  finish,
  password,
  startLoad,
} from "../../rigs/load.ts";
import { Member, quoin, toolFolder } from "../../rigs/members/member.ts";
import { freePorts } from "../../rigs/network/free-ports.ts";
import {
  authority,
  clientTls,
  leaf,
  writeMemberTls,
  writeText,
} from "../../rigs/tls/certificates.ts";
import { until } from "../../rigs/until.ts";
import type { Client } from "../../src/client/index.ts";
import type { KubeApi } from "../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../src/operator/types/index.ts";

const leases = {
  group: "coordination.k8s.io",
  apiVersion: "coordination.k8s.io/v1",
  kind: "Lease",
  plural: "leases",
};
type Lease = KubeObject & {
  readonly spec: { holderIdentity?: string; leaseTransitions?: number; renewTime?: string };
};

/** The lease reconciler refuses a loopback address. This one is for documentation, and is only stored. */
const advertised = "192.0.2.1";

/**
 * Each request waits for one long transaction, and a renewal has 5 s for several requests. On a busy
 * machine, transactions over the benchmark's 100,000 keys take too long for that. Five times as many,
 * over a fifth of the keys, make a queue of the same length.
 */
const fewerKeys = [...abusedKeys, "-key-space=20000"];
const scaled = (abuser: Abuser): Abuser =>
  ["sorts", "compares"].includes(abuser.abuse) ? { ...abuser, atOnce: 5 * abuser.atOnce } : abuser;

interface Held {
  /** Changes if the lease was lost. */
  readonly tenure: unknown;
  /** Changes with each renewal. */
  readonly renewal: unknown;
}

/** The API server's identity, the scheduler's election and the master lease. Throws if one is missing. */
async function heldLeases(api: KubeApi, client: Client): Promise<Held[]> {
  const { items } = await api.list<Lease>(leases, { namespace: "kube-system" });
  const objects = ["apiserver-", "kube-scheduler"].map((prefix): Held => {
    const lease = items.find(({ metadata }) => metadata.name?.startsWith(prefix));
    assert.ok(lease?.spec.holderIdentity, `nobody holds the Lease ${prefix}`);
    const { holderIdentity, leaseTransitions, renewTime } = lease.spec;
    return { tenure: [lease.metadata.uid, holderIdentity, leaseTransitions], renewal: renewTime };
  });
  const [master] = (await client.kv.get(`/registry/masterleases/${advertised}`)).kvs;
  assert.ok(master, "the master lease is missing");
  return [...objects, { tenure: master.createRevision, renewal: master.modRevision }];
}

/** With authentication, for the flood of logins. The API server's user is in its certificate. */
async function startStore(stack: AsyncDisposableStack) {
  const folder = mkdtempSync(join(tmpdir(), "quoin-noisy-"));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const ca = authority("noisy");
  const pair = leaf(ca, { commonName: "member" });
  const { flags, caFile, certFile, keyFile } = writeMemberTls(folder, ca, pair);
  const tls = clientTls(ca, pair);
  for (const [name, pem] of Object.entries(tls)) writeText(folder, `${name}.pem`, pem);
  const [clientPort, peerPort] = (await freePorts(2)) as [number, number];
  const member = stack.use(
    new Member({
      program: quoin,
      name: "m",
      folder,
      clientPort,
      peerPort,
      initialCluster: `m=https://127.0.0.1:${peerPort}`,
      flags: [...flags, "--quota-backend-bytes=8589934592"],
      tls,
    }),
  );
  member.start();
  await member.ready();
  await enableAuth(member, "abuser");
  const tool = join(toolFolder("bench") ?? assert.fail("the load generator needs Go"), "bench");
  const toMember = [`-endpoints=${member.endpoint}`, `-tls=${folder}`];
  const command = [tool, ...fewerKeys, ...toMember, "-user=abuser", `-password=${password}`];
  await finish(startLoad([...command, "-workload=fill"], stack));
  const etcdFlags = [
    `--etcd-servers=${member.endpoint}`,
    `--etcd-cafile=${caFile}`,
    `--etcd-certfile=${certFile}`,
    `--etcd-keyfile=${keyFile}`,
  ];
  return { client: stack.use(member.client()), command, etcdFlags };
}

test("Kubernetes keeps its leases and its leader beside each abuser", {
  skip: missingTools("newest"),
}, async (t) => {
  await using stack = new AsyncDisposableStack();
  const { client, command, etcdFlags } = await startStore(stack);
  const reconciler = ["--endpoint-reconciler-type=lease", `--advertise-address=${advertised}`];
  const server = stack.use(await startApiServer("newest", quoin, [...etcdFlags, ...reconciler]));
  const api = server.api(admin);
  stack.defer(() => api.close());
  const scheduler = spawn(
    findProgram("kube-scheduler", "newest") ?? "kube-scheduler",
    [`--kubeconfig=${server.kubeconfig(admin)}`, "--secure-port=0"],
    { stdio: "ignore" },
  );
  stack.defer(() => void scheduler.kill("SIGKILL"));
  const tenures = (all: readonly Held[]): unknown[] => all.map(({ tenure }) => tenure);
  const first = await until("the leases", () => heldLeases(api, client), 120, 500);

  for (const abuser of abusers.map(scaled)) {
    await t.test(`${abuser.abuse}, ${abuser.atOnce} at once`, async () => {
      await using running = new AsyncDisposableStack();
      const load = startLoad([...command, ...abuserFlags(abuser)], running);
      await begun(load);
      // The API server renews every 10 s. So the second renewal began and ended beside the abuser.
      for (let renewals = 0; renewals < 2; renewals++) {
        const before = await heldLeases(api, client);
        const renewed = async (): Promise<Held[] | false> => {
          const now = await heldLeases(api, client);
          return now.every(({ renewal }, i) => renewal !== before[i]!.renewal) && now;
        };
        assert.deepEqual(tenures(await until("renewals", renewed, 30, 500)), tenures(first));
      }
      // A scheduler that loses its leadership exits.
      assert.equal(scheduler.exitCode, null);
      const { ops, lastError } = await finish(load);
      assert.ok(ops > 0, `the abuser completed nothing: ${lastError}`);
    });
  }
});
