// spec.clientService and spec.memberServices, and the examples of docs/external-access.md.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { parse } from "yaml";
import { operatorToken } from "../../../rigs/kube/api-server.ts";
import {
  api,
  applyObject,
  condition,
  documents,
  edit,
  getCluster,
  make,
  noElection,
  owned,
  podUids,
  register,
  server,
  settled,
  startOperator,
  wake,
  withoutRight,
} from "../../../rigs/kube/environment.ts";
import { until } from "../../../rigs/until.ts";
import { desiredServices, namedHosts } from "../../../src/operator/cluster/objects/index.ts";
import { resource } from "../../../src/operator/runtime/resource.ts";
import {
  conditionOf,
  type EtcdCluster,
  type KubeObject,
  resources,
  type Secret,
  type Service,
} from "../../../src/operator/types/index.ts";
import { readCertificate } from "../../../src/pki/index.ts";
import "../rig/server.ts";

const service = (name: string): Promise<Service> => api.get(resources.services, "default", name);

const certified = (host: string): Promise<string[]> =>
  until(`a certificate for ${host}`, async () => {
    const { data } = await api.get<Secret>(resources.secrets, "default", "open-server");
    const { hosts } = readCertificate(Buffer.from(data?.["tls.crt"] ?? "", "base64").toString());
    return hosts.includes(host) && [...hosts];
  });

const refusal = (pattern: RegExp): Promise<EtcdCluster> =>
  until(`a refusal like ${pattern}`, async () => {
    const cluster = await getCluster("open");
    const { reason, message = "" } = conditionOf(cluster, "Degraded") ?? {};
    return reason === "ServiceRefused" && pattern.test(message) && cluster;
  });

const flags = [noElection, "--allowed-service-types=NodePort,LoadBalancer"];

register({
  "Services get their settings, and the certificate their names": settings,
  "a refused setting is reported and holds up no other work": refused,
  "removed settings leave the Services, and member Services go": removed,
  "a member Service that the operator may not delete holds up no switch of TLS": undeletable,
  "the definition explains wrong Service settings": rules,
  "the examples for outside clients fit their definitions": examples,
});

async function settings(): Promise<void> {
  await using _operator = startOperator(flags);
  await api.create(resources.etcdClusters, make("open", {}));
  await settled("open", 1);
  const pods = await podUids("open");
  await edit("open", {
    clientService: {
      type: "LoadBalancer",
      loadBalancerClass: "example.com/a",
      nodePort: 30900,
      ipFamilies: ["IPv4"],
      loadBalancerSourceRanges: [],
      labels: { team: "a" },
      annotations: { "external-dns.kubernetes.io/hostname": "Open.example.com., not a name" },
    },
    memberServices: { type: "NodePort", hostTemplate: "m{index}.example.com", nodePorts: [30901] },
  });
  const { status } = await settled("open", 1);
  assert.equal(status?.conditions?.find((it) => it.type === "Degraded")?.reason, "AsExpected");
  const client = await service("open-client");
  assert.equal(client.spec?.loadBalancerClass, "example.com/a");
  assert.equal(client.spec?.ports?.[0]?.nodePort, 30900);
  assert.equal(client.metadata.labels?.["team"], "a");
  assert.deepEqual(status?.services, [
    { name: "open-client", url: "https://open.example.com:2379" },
    { name: "open-member-0", member: status?.leader, url: "https://m0.example.com:30901" },
  ]);
  const ingress = [{ ip: "192.0.2.7" }, { hostname: "lb.example.net" }];
  await api.replaceStatus(resources.services, { ...client, status: { loadBalancer: { ingress } } });
  const hosts = await certified("192.0.2.7");
  const names = [
    "lb.example.net",
    "open.example.com",
    "m6.example.com",
    "open-member-0.default.svc",
  ];
  for (const name of names) assert.ok(hosts.includes(name), name);
  assert.deepEqual(await podUids("open"), pods);
}

async function refused(): Promise<void> {
  await using _operator = startOperator(flags);
  await edit("open", { clientService: { loadBalancerClass: "example.com/b" } });
  const stuck = await refusal(/^Service open-client .* spec.clientService\n.*may not change/);
  assert.equal(condition(stuck, "Ready"), "False ServiceRefused");
  const { selector } = (await service("open-client")).spec ?? {};
  await api.patch(resources.services, "default", "open-client", { spec: { selector: { a: "b" } } });
  await edit("open", { replicas: 2, memberServices: { nodePorts: [30901, 30900] } });
  await settled("open", 2);
  assert.deepEqual((await service("open-client")).spec?.selector, selector);

  await edit("open", { clientService: { loadBalancerClass: "example.com/a" } });
  await refusal(/^Service open-member-1 .*already allocated/s);
  const metadata = { name: "open-member-1", namespace: "default" };
  const spec = { ports: [{ port: 1 }] };
  await api.create(resources.services, { apiVersion: "v1", kind: "Service", metadata, spec });
  await edit("open", { memberServices: { nodePorts: [30901] } });
  await refusal(/^Service open-member-1 .*does not control it/s);
  assert.equal((await service("open-member-1")).spec?.ports?.[0]?.port, 1);
  await api.delete(resources.services, "default", "open-member-1");
  await edit("open", { memberServices: { nodePorts: [30901, 30902] } });
  const { status } = await settled("open", 2);
  const members = status?.services?.flatMap(({ member }) => member ?? []).sort();
  assert.deepEqual(
    members,
    status?.members?.map(({ name }) => name),
  );
}

async function removed(): Promise<void> {
  await using _operator = startOperator(flags);
  await edit("open", { clientService: { ipFamilyPolicy: "SingleStack" } });
  await settled("open", 2);
  assert.deepEqual((await service("open-client")).spec?.ipFamilies, ["IPv4"]);
  const metadata = { annotations: { theirs: "stays" } };
  const before = await api.patch<Service>(resources.services, "default", "open-client", {
    metadata,
  });
  await edit("open", { clientService: null, memberServices: null });
  const cluster = await settled("open", 2);
  assert.equal(condition(cluster, "Degraded"), "False AsExpected");
  assert.deepEqual(
    [cluster.status?.services, cluster.status?.externalAddresses],
    [undefined, undefined],
  );
  const client = await service("open-client");
  assert.deepEqual(
    [client.spec?.type, client.spec?.clusterIP],
    ["ClusterIP", before.spec?.clusterIP],
  );
  assert.deepEqual(client.metadata.annotations, metadata.annotations);
  const left = (await owned(resources.services, "open")).map((it) => it.metadata.name);
  assert.deepEqual(left, ["open-client", "open-peer"]);
  assert.ok(!(await certified("localhost")).includes("192.0.2.7"));
  await api.delete(resources.etcdClusters, "default", "open");
}

/** The API server learns of changed rights in the background. */
const deletionSays = (words: RegExp): Promise<boolean> =>
  until(`the operator's deletion to fail with ${words}`, async () => {
    const limited = server.api(operatorToken);
    await assert.rejects(limited.delete(resources.services, "default", "none"), words);
    return true;
  });

async function undeletable(): Promise<void> {
  await using _operator = startOperator(flags);
  await api.create(resources.etcdClusters, make("kept", { memberServices: {} }));
  await settled("kept", 1);
  {
    await using _limit = await withoutRight("services", "delete");
    await deletionSays(/forbidden/);
    await edit("kept", { memberServices: null, tls: { client: { allowPlaintext: true } } });
    const cluster = await settled("kept", 1);
    assert.equal(cluster.status?.tlsPorts?.client?.stage, "BothPreferTLS");
    assert.match(conditionOf(cluster, "Degraded")?.message ?? "", /delete Service kept-member-0,/);
  }
  await deletionSays(/not found/);
  await wake("kept");
  await until("the Service to go", async () => {
    return (await owned(resources.services, "kept")).length === 2;
  });
  await api.delete(resources.etcdClusters, "default", "kept");
}

async function rules(): Promise<void> {
  const cases: [object, RegExp][] = [
    [{ clientService: { nodePort: 30000 } }, /clientService.type .*NodePort .*LoadBalancer/],
    [{ clientService: { type: "NodePort", loadBalancerClass: "a" } }, /type to LoadBalancer/],
    [{ clientService: { host: "https://a.example.com" } }, /without scheme or port/],
    [{ clientService: { host: "192.0.2.1" } }, /IP addresses into tls.client.extraHosts/],
    [{ clientService: { ipFamilies: ["IPv4", "IPv6"] } }, /set clientService.ipFamilyPolicy/],
    [{ clientService: { labels: { "quoin.dev/cluster": "a" } } }, /choose labels outside/],
    [{ memberServices: { hostTemplate: "a.example.com" } }, /that contains \{index\}/],
    [{ memberServices: { type: "NodePort", nodePorts: [30000, 30000] } }, /another port/],
  ];
  for (const [spec, message] of cases) {
    await assert.rejects(api.create(resources.etcdClusters, make("wrong", spec)), message);
  }
}

/** The definitions come from the projects' Go modules, which Go checks against its checksum database. */
const definitions = {
  "sigs.k8s.io/gateway-api@v1.6.0": [
    "gateway.networking.k8s.io_gateways",
    "gateway.networking.k8s.io_tlsroutes",
  ],
  "sigs.k8s.io/external-dns@v0.21.0": ["dnsendpoints.externaldns.k8s.io"],
};

async function examples(): Promise<void> {
  for (const [module, files] of Object.entries(definitions)) {
    const options = { cwd: tmpdir(), encoding: "utf8" } as const;
    const { Dir } = JSON.parse(execFileSync("go", ["mod", "download", "-json", module], options));
    for (const file of files) {
      await applyObject(parse(readFileSync(`${Dir}/config/crd/standard/${file}.yaml`, "utf8")));
    }
  }
  for (const name of ["load-balancer", "node-ports", "gateway"]) {
    const objects = documents(`manifests/examples/${name}.yaml`);
    for (const object of objects) {
      const kind = resource(object.apiVersion, object.kind, `${object.kind.toLowerCase()}s`);
      const placed = { ...object, metadata: { ...object.metadata, namespace: "default" } };
      await until(`${object.kind} of ${name}.yaml to be accepted`, () =>
        api.create(kind, placed, undefined, "strictDryRun"),
      );
    }
    assertConnected(objects);
  }
}

/** Each route and DNS record of an example belongs to a Service whose name the certificate has. */
function assertConnected([cluster, ...others]: readonly KubeObject[]): void {
  const orders = desiredServices(cluster as EtcdCluster);
  const hosts = new Map(orders.map(({ name, settings }) => [namedHosts(settings).join(), name]));
  assert.equal(hosts.size, 4);
  for (const { spec } of others) {
    const { hostnames, rules, endpoints } = spec as {
      hostnames?: string[];
      rules?: { backendRefs: { name: string }[] }[];
      endpoints?: { dnsName: string }[];
    };
    if (hostnames) assert.equal(hosts.get(hostnames.join()), rules?.[0]?.backendRefs[0]?.name);
    if (endpoints)
      assert.deepEqual(
        endpoints.map((it) => it.dnsName),
        [...hosts.keys()],
      );
  }
}
