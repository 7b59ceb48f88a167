// On small volumes, the quota alarm fires before they are full. If other files fill them, status
// reports it, the claims grow without a quorum, and no acknowledged write is lost.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, test } from "node:test";
import { Client } from "../../src/client/index.ts";
import {
  condition,
  kubectl,
  MemberDisk,
  on,
  TestCluster,
  until,
  useNamespace,
} from "../rig/index.ts";

const storageClassName = "e2e-expandable";
const namespace = useNamespace("full-volumes", async () => {
  const storageClass = {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name: storageClassName },
    provisioner: "quoin.dev/local",
    parameters: { sized: "true" },
    volumeBindingMode: "WaitForFirstConsumer",
    allowVolumeExpansion: true,
  };
  await kubectl(["apply", "--server-side", "-f", "-"], JSON.stringify(storageClass));
});
after(() => kubectl(["delete", "storageclass", storageClassName, "--ignore-not-found"]));

const cluster = new TestCluster(namespace, "ledger");
const grownSize = "120Mi";
const valueBytes = 256 * 1024;
const waitSeconds = 180;
const acknowledged = new Map<string, Buffer>();

const quotaBytes = async (): Promise<number> =>
  (await cluster.get()).status?.defaultQuotaBytes ?? 0;

const disks = async (): Promise<MemberDisk[]> =>
  Promise.all((await cluster.pods()).map((pod) => MemberDisk.of(pod)));

const storageReady = async (): Promise<string> => condition(await cluster.get(), "StorageReady");

const memberIds = (): Promise<string[]> => until("the member list", () => cluster.memberIds());

/** The restart count of each member's container. */
async function restarts(): Promise<number[]> {
  return (await cluster.pods()).map((pod) => pod.status?.containerStatuses?.[0]?.restartCount ?? 0);
}

async function writeUntilRefused(): Promise<void> {
  using client = new Client(await cluster.access());
  const write = async (): Promise<true> => {
    for (;;) {
      const key = `key-${acknowledged.size}`;
      const value = randomBytes(valueBytes);
      try {
        await client.kv.put(key, value);
      } catch (error) {
        if (/database space exceeded/.test(String(error))) return true;
        throw error;
      }
      acknowledged.set(key, value);
    }
  };
  await until("the quota to refuse a put", write, waitSeconds);
}

/** Fills each volume with a file until 5 MiB are free, which is less than a tenth. */
async function leaveLittleSpace(): Promise<void> {
  // The engine's use of space varies while it merges tables, so grow the file until the operator
  // reports it.
  const more = "$(($(df -k --output=avail . | tail -1) - 5120))";
  const line = `more=${more}; [ $more -le 0 ] || head -c $((more * 1024)) /dev/zero >>ballast`;
  const all = await disks();
  const isLow = async (): Promise<boolean> => {
    await Promise.all(all.map((disk) => disk.sh(line)));
    return (await storageReady()) === "False SpaceLow";
  };
  await until("StorageReady to say SpaceLow", isLow, waitSeconds);
}

/**
 * Takes the last free blocks, again whenever a member has freed some, and makes the logs grow until the
 * quorum is lost. A delete is written to the log in spite of the alarm.
 */
async function fillUntilMembersEnd(): Promise<void> {
  const all = await disks();
  using client = new Client(await cluster.access());
  const fill = async (): Promise<boolean> => {
    await Promise.all(all.map((disk) => disk.sh("cat /dev/zero >>ballast || true")));
    const isDown = condition(await cluster.get(), "Available").startsWith("False");
    if (isDown && (await storageReady()) === "False VolumeFull") return true;
    await client.kv.delete("x".repeat(valueBytes), { timeoutMs: 2000 });
    return false;
  };
  await until("VolumeFull and no quorum", fill, waitSeconds);
}

/**
 * Does a storage driver's part after a claim has grown. Resizing a mounted file system needs
 * CAP_SYS_RESOURCE, which test machines may lack, so this deletes the filler file instead.
 */
async function expandVolumes(): Promise<void> {
  await Promise.all((await disks()).map((disk) => disk.sh("rm ballast")));
  const patch = JSON.stringify({ status: { capacity: { storage: grownSize } } });
  for (const { metadata } of await cluster.volumes()) {
    await cluster.kubectl("patch", "pvc", metadata.name, "--subresource=status", "-p", patch);
  }
}

test(
  "writes to volumes of 100Mi end in the NOSPACE alarm, and no member restarts",
  on(cluster, async () => {
    await cluster.apply({ replicas: 3, storage: { size: "100Mi", storageClassName } });
    await cluster.settled(3);
    const before = await restarts();
    await writeUntilRefused();
    await until("the alarm", async () => /NOSPACE/.test(await cluster.etcdctl("alarm", "list")));
    assert.ok(acknowledged.size * valueBytes > 0.8 * (await quotaBytes()));
    assert.deepEqual(await restarts(), before);
  }),
);

test(
  "full volumes grow without a quorum, and the cluster returns with all writes and a larger quota",
  on(cluster, async () => {
    const members = await memberIds();
    const formerQuota = await quotaBytes();
    await leaveLittleSpace();
    await fillUntilMembersEnd();

    await cluster.patch({ storage: { size: grownSize } });
    await until("the claims to ask for more", async () =>
      (await cluster.volumes()).every(
        (it) => it.spec?.resources?.requests?.["storage"] === grownSize,
      ),
    );
    await expandVolumes();

    // The kubelet waits up to five minutes before it starts a container that has ended often.
    await until("a larger quota", async () => (await quotaBytes()) > formerQuota, 2 * waitSeconds);
    const flag = `--quota-backend-bytes=${await quotaBytes()}`;
    const haveFlag = async (): Promise<boolean> =>
      (await cluster.pods()).filter((pod) => JSON.stringify(pod.spec).includes(flag)).length === 3;
    await until(`all members to run with ${flag}`, haveFlag, 2 * waitSeconds);
    await cluster.settled(3);
    const hasRoom = async (): Promise<boolean> => (await storageReady()) === "False Alarm";
    await until("only the alarm to remain", hasRoom, waitSeconds);
    assert.deepEqual(await memberIds(), members, "no member was replaced");

    using client = new Client(await cluster.access());
    for (const [key, value] of acknowledged) {
      const { kvs } = await until(`a read of ${key}`, () => client.kv.get(key));
      assert.ok(value.equals(kvs[0]?.value ?? Buffer.alloc(0)), key);
    }
    await until("a put beyond the former quota", async () => {
      await cluster.etcdctl("alarm", "disarm");
      return await client.kv.put("more", randomBytes(2 * valueBytes));
    });
    const isNear = async (): Promise<boolean> =>
      (await storageReady()) === "False DatabaseNearQuota";
    await until("a warning in place of the alarm", isNear, waitSeconds);
  }),
);
