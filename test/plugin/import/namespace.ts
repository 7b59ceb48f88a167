/** A namespace in memory with an old etcd, and the plugin run against it on a clock that never waits. */
import { parseAllDocuments } from "yaml";
import { type KubeApi, KubeError, type Resource } from "../../../src/operator/runtime/index.ts";
import type { EtcdCluster, KubeObject, Secret } from "../../../src/operator/types/index.ts";
import { runPlugin } from "../../../src/plugin/index.ts";
import type { Clock } from "../../../src/ports/index.ts";

export const oldLabels = { "app.kubernetes.io/name": "etcd" };

export const object = (
  kind: string,
  name: string,
  fields: object,
  annotations = {},
): KubeObject => ({
  apiVersion: "v1",
  kind,
  metadata: { name, namespace: "shop", annotations },
  ...fields,
});

export function secret(name: string, values: Record<string, string>, annotations = {}): KubeObject {
  const data = Object.fromEntries(Object.entries(values).map(([key, text]) => [key, btoa(text)]));
  return object("Secret", name, { data }, annotations);
}

export const variables = (values: Record<string, string>): object[] =>
  Object.entries(values).map(([name, value]) => ({ name, value }));

/** StatefulSet db, with the Services db and db-headless. */
export function oldEtcd(container: object = {}, pod: object = {}): KubeObject[] {
  const containers = [
    { name: "etcd", ports: [{ name: "client", containerPort: 2379 }], ...container },
  ];
  const service = { selector: oldLabels, ports: [{ port: 2379, targetPort: "client" }] };
  const spec = {
    replicas: 3,
    serviceName: "db-headless",
    selector: { matchLabels: oldLabels },
    template: { metadata: { labels: oldLabels }, spec: { containers, ...pod } },
    volumeClaimTemplates: [
      { spec: { storageClassName: "ssd", resources: { requests: { storage: "8Gi" } } } },
    ],
  };
  return [
    object("StatefulSet", "db", { spec }),
    object("Service", "db", { spec: service }),
    object("Service", "db-headless", { spec: { ...service, clusterIP: "None" } }),
  ];
}

export function operatorIn(namespace: string, ...flags: string[]): KubeObject {
  const containers = [{ name: "operator", args: ["operator", ...flags] }];
  const deployment = object("Deployment", "quoin", {
    spec: { template: { spec: { containers } } },
  });
  return { ...deployment, metadata: { ...deployment.metadata, namespace } };
}

export function merge(target: object, patch: object): void {
  for (const [key, value] of Object.entries(patch)) {
    const inner: unknown = Reflect.get(target, key);
    if (inner instanceof Object) merge(inner, value);
    else Reflect.set(target, key, value);
  }
}

export class FakeNamespace {
  objects: KubeObject[];
  /** Runs whenever the command waits. */
  operator = (): void => {};
  /** The HTTP status with which a request such as "patch Service" fails. */
  failures: Record<string, number> = {};

  constructor(objects: readonly KubeObject[]) {
    this.objects = JSON.parse(JSON.stringify(objects));
  }

  find<T extends KubeObject>(kind: string, name: string): T {
    const found = this.objects.find((it) => it.kind === kind && it.metadata.name === name);
    if (found === undefined) throw new KubeError(404, "NotFound", `no ${kind} ${name}`);
    return found as T;
  }

  get cluster(): EtcdCluster {
    return this.find("EtcdCluster", "db-quoin");
  }

  value(role: string, key: string): string {
    return atob(this.find<Secret>("Secret", `db-quoin-imported-${role}`).data?.[key] ?? "");
  }

  async run(command: string, answer = false) {
    let nowMs = 0;
    const after = (ms: number, wake: () => void): (() => void) => {
      nowMs += ms;
      this.operator();
      setImmediate(wake);
      return () => {};
    };
    const clock: Clock = { nowMs: () => nowMs, wallMs: Date.now, after, soon: setImmediate };
    const output = { text: "", errors: "" };
    const code = await runPlugin(command.split(" "), {
      clock,
      signal: new AbortController().signal,
      connect: () => ({ api: this.#api(), namespace: "shop" }),
      confirm: async () => answer,
      stdout: (more) => (output.text += more),
      stderr: (more) => (output.errors += more),
    });
    const spec = (kind = "EtcdCluster") =>
      parseAllDocuments(output.text)
        .find((it) => it.get("kind") === kind)
        ?.toJS().spec;
    return { code, ...output, spec };
  }

  #api(): KubeApi {
    const admit = (verb: string, { kind }: Resource): string => {
      const status = this.failures[`${verb} ${kind}`];
      if (status !== undefined) throw new KubeError(status, "", `cannot ${verb} ${kind}`);
      return kind;
    };
    const isReal = (rest: unknown[]): boolean => !/dryRun/i.test(String(rest[1]));
    const change = (found: KubeObject, patch: object): void => {
      merge(found, patch);
      merge(found.metadata, { generation: (found.metadata.generation ?? 0) + 1 });
    };
    return {
      get: async (of: Resource, _: string, name: string) =>
        structuredClone(this.find(admit("get", of), name)),
      list: async (of: Resource) => ({
        items: this.objects.filter(({ kind }) => kind === admit("list", of)),
      }),
      create: async (of: Resource, made: KubeObject, ...rest: unknown[]) => {
        admit("create", of);
        if (isReal(rest))
          this.objects.push({ ...made, metadata: { ...made.metadata, generation: 1 } });
      },
      patch: async (of: Resource, _: string, name: string, body: object, ...rest: unknown[]) => {
        const found = this.find(admit("patch", of), name);
        if (isReal(rest)) change(found, body);
      },
      setFields: async (
        of: Resource,
        { metadata }: KubeObject,
        fields: object,
        ...rest: unknown[]
      ) => {
        const found = this.find(admit("patch", of), metadata.name);
        for (const [path, value] of isReal(rest) ? Object.entries(fields) : []) {
          const [last = "", parent] = path.split("/").reverse();
          Reflect.set(parent ? Reflect.get(found, parent) : found, last, value);
        }
      },
      delete: async (of: Resource, _: string, name: string) =>
        change(this.find(admit("delete", of), name), { metadata: { deletionTimestamp: "now" } }),
      close() {},
    } as unknown as KubeApi;
  }
}
