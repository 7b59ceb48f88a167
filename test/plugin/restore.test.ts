import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdRestore } from "../../src/operator/types/index.ts";
import { restore } from "../../src/plugin/backups/restore.ts";
import type { CommandLine } from "../../src/plugin/commands/line.ts";
import type { CommandContext } from "../../src/plugin/context.ts";

const destination = { s3: { bucket: "b", prefix: "p" } };
const identitySecretRef = { name: "keys" };
const spec = {
  clusterRef: { name: "orders" },
  destination,
  encryption: { recipients: ["age1x"], identitySecretRef },
  job: { serviceAccountName: "backups", resources: {} },
};

async function requested(given: object): Promise<EtcdRestore["spec"] | undefined> {
  let made: EtcdRestore | undefined;
  const api = {
    get: async (_: unknown, namespace: string, name: string) => ({
      metadata: { namespace, name },
      spec: name === "nightly" ? spec : {},
    }),
    create: async (_: unknown, request: EtcdRestore) => {
      made = request;
      return request;
    },
  };
  const line = { cluster: "orders", flags: { name: "r", "in-place": true, ...given } };
  const context = { api, namespace: "shop", stdout: () => {} };
  await restore(line as CommandLine, context as unknown as CommandContext);
  return made?.spec;
}

test("--skip-safety-backup is for a restore in place", async () => {
  const flags = { schedule: "nightly", "skip-safety-backup": true } as const;
  assert.deepEqual((await requested(flags))?.safetyBackup, { skip: true });
  await assert.rejects(requested({ ...flags, "in-place": false }), /remove --skip-safety-backup/);
});

test("--lineage and --source-cluster choose in a schedule's storage, with its keys and identity", async () => {
  const schedule = "nightly";
  assert.deepEqual(await requested({ schedule, lineage: "l" }), {
    mode: "InPlace",
    clusterRef: { name: "orders" },
    source: { location: { ...destination, cluster: "shop/orders", lineage: "l" } },
    encryption: { identitySecretRef },
    job: { serviceAccountName: "backups" },
  });
  const other = await requested({ schedule, "source-cluster": "dr/orders", history: "h" });
  assert.deepEqual(other?.source, {
    location: { ...destination, cluster: "dr/orders" },
    history: "h",
  });
  assert.deepEqual((await requested({ schedule }))?.source, { scheduleRef: { name: schedule } });
  await assert.rejects(requested({ backup: "one", lineage: "l" }), /remove --lineage/);
});

test("a corrected source keeps the UID as a consent only if it names a state", async () => {
  const annotations = {
    "quoin.dev/restored-by": "shop/guess/1",
    "quoin.dev/start-consent": "lost-site-r7-0123456789,u1",
  };
  const failing = {
    metadata: { name: "orders", namespace: "shop", uid: "u1", annotations },
    spec: { bootstrap: { restore: { source: { location: { ...destination, key: "k" } } } } },
    status: {
      clusterToken: "t",
      seed: "a",
      transition: { phase: "Restoring" },
      conditions: [{ type: "Degraded", status: "True", reason: "RestoreFailed" }],
    },
  };
  for (const [flags, consent] of [
    [{ backup: "one" }, "lost-site-r7-0123456789,u1"],
    [{ schedule: "nightly" }, "lost-site-r7-0123456789"],
  ] as const) {
    let written: Record<string, unknown> = {};
    const api = {
      get: async (_: unknown, namespace: string, name: string) =>
        name === "orders" ? failing : { metadata: { namespace, name }, spec },
      setFields: async (_: unknown, _cluster: unknown, fields: typeof written) => {
        written = fields;
      },
    };
    const context = { api, namespace: "shop", stdout: () => {} };
    const line = { cluster: "orders", flags };
    await restore(line as unknown as CommandLine, context as unknown as CommandContext);
    const wanted = { ...annotations, "quoin.dev/start-consent": consent };
    assert.deepEqual(written["/metadata/annotations"], wanted);
  }
});
