// Tests the Secret that applications mount.

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { textOf } from "../../../src/operator/cluster/observe/index.ts";
import type { Condition, Secret, TlsSpec } from "../../../src/operator/types/index.ts";
import { run } from "../story.ts";
import { World } from "../world.ts";

const ref = (name: string) => ({ name });
const given = { mode: "Secret", secretRef: ref("web"), clientSecretRef: ref("admin") } as const;
const peer = { mode: "Secret", secretRef: ref("peers") } as const;
const withApps: TlsSpec = { client: { ...given, applicationSecretRef: ref("apps") }, peer };

let world: World;

const give = (name: string): void =>
  world.putSecret(world.issuer.issue(name, ["localhost", "*.a-peer.ns.svc"], world.nowMs));
const secret = (name: string): Secret => {
  const found = world.secrets.get(name);
  assert.ok(found, name);
  return found;
};
const fields = (name: string): string[] => Object.keys(secret(name).data ?? {}).sort();
const degraded = (): Condition | undefined =>
  world.cluster.status?.conditions?.find((c) => c.type === "Degraded");

beforeEach(() => {
  const tls: TlsSpec = { client: given, peer };
  world = new World("a", { replicas: 3, storage: { size: "1Gi" }, tls });
  for (const name of ["web", "admin", "peers"]) give(name);
  run(world, [], 400);
});

test("applications get ca.crt and endpoints where the spec names no certificate for them", () => {
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints"]);
  assert.equal(secret("a-client").type, "Opaque");
  assert.equal(textOf(secret("a-client"), "ca.crt"), textOf(secret("admin"), "ca.crt"));
  assert.equal(degraded()?.status, "False");
  assert.match(
    degraded()?.message ?? "",
    /Secret a-client has no certificate: spec\.tls\.client\.applicationSecretRef names none/,
  );
});

test("applications get the certificate that is named for them, and lose it when it is named no more", () => {
  give("apps");
  world.edit({ tls: withApps });
  run(world);
  assert.equal(textOf(secret("a-client"), "tls.crt"), textOf(secret("apps"), "tls.crt"));
  assert.equal(textOf(secret("a-client"), "tls.key"), textOf(secret("apps"), "tls.key"));
  world.edit({ tls: { client: given, peer } });
  run(world);
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints"]);
});

test("a Secret of the type kubernetes.io/tls keeps both fields when it loses its certificate", () => {
  give("apps");
  world.edit({ tls: withApps });
  world.secrets.delete("a-client");
  run(world);
  assert.equal(secret("a-client").type, "kubernetes.io/tls");
  world.edit({ tls: { client: given, peer } });
  run(world);
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints", "tls.crt", "tls.key"]);
  assert.equal(textOf(secret("a-client"), "tls.crt"), "");
  assert.equal(textOf(secret("a-client"), "tls.key"), "");
  assert.equal(degraded()?.status, "False");
});

test("the operator's certificate under another Secret's name is not given to applications", () => {
  world.putSecret({ ...secret("admin"), metadata: { name: "apps", namespace: "ns" } });
  world.edit({ tls: withApps });
  run(world);
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints"]);
  assert.equal(degraded()?.reason, "SharedIdentity");
  assert.match(degraded()?.message ?? "", /certificate .*Secret apps .*admin/);
});

test("spec.clientSecretTemplate marks only the applications' Secret, and leaves other marks alone", () => {
  const marks = (name: string) => {
    const { labels, annotations } = secret(name).metadata;
    return [labels?.["team"], annotations?.["reflect"], annotations?.["by-hand"]];
  };
  world = new World("a", { replicas: 1, storage: { size: "1Gi" } });
  world.defaultTls = "Operator";
  world.edit({
    clientSecretTemplate: { labels: { team: "shop" }, annotations: { reflect: "true" } },
  });
  run(world);
  const made = secret("a-client");
  const annotations = { ...made.metadata.annotations, "by-hand": "yes" };
  world.putSecret({ ...made, metadata: { ...made.metadata, annotations } });
  assert.deepEqual(marks("a-client"), ["shop", "true", "yes"]);
  assert.deepEqual(marks("a-operator"), [undefined, undefined, undefined]);
  world.edit({ clientSecretTemplate: { annotations: { reflect: "false" } } });
  assert.deepEqual(run(world), ["  secret a-client template"]);
  assert.deepEqual(marks("a-client"), [undefined, "false", "yes"]);
  assert.deepEqual(secret("a-client").data, made.data);
});

test("extraKeys repeat the Secret's keys through a renewal, and leave with their source or the field", () => {
  const extraKeys = { "etcd-client.key": "tls.key", "etcd-client-ca.crt": "ca.crt" } as const;
  world.edit({ tls: withApps });
  give("apps");
  run(world);
  world.edit({ clientSecretTemplate: { extraKeys } });
  assert.deepEqual(run(world), ["  secret a-client template"]);
  give("apps");
  assert.deepEqual(run(world), ["  secret a-client copy"]);
  assert.equal(textOf(secret("a-client"), "etcd-client.key"), textOf(secret("apps"), "tls.key"));
  world.edit({ tls: { client: given, peer } });
  run(world);
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints", "etcd-client-ca.crt"]);
  world.edit({ clientSecretTemplate: {} });
  run(world);
  assert.deepEqual(fields("a-client"), ["ca.crt", "endpoints"]);
});
