// An API server with one namespace. It fills in the CRDs' defaults, and refuses their unknown fields.

import { readdirSync, readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { root } from "../../../../rigs/checkout.ts";
import { type KubeApi, KubeError, type Resource } from "../../../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../../../src/operator/types/index.ts";
import type { Clock } from "../../../../src/ports/index.ts";
import { MemoryApi } from "../../waits/memory-api.ts";

export const namespace = "shop";

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly default?: unknown;
  readonly "x-kubernetes-preserve-unknown-fields"?: boolean;
}

/** By kind. */
const schemas = new Map<string, Schema>(
  readdirSync(`${root}/crds`).map((file) => {
    const { spec } = parse(readFileSync(`${root}/crds/${file}`, "utf8"), { maxAliasCount: -1 });
    return [spec.names.kind, spec.versions[0].schema.openAPIV3Schema];
  }),
);

function admitted(value: unknown, schema: Schema | undefined, path: string): unknown {
  if (Array.isArray(value)) return value.map((it) => admitted(it, schema?.items, path));
  if (typeof value !== "object" || value === null || !schema?.properties) return value;
  const fields: Record<string, unknown> = { ...value };
  for (const [name, field] of Object.entries(fields)) {
    const isKnown = name in schema.properties || schema["x-kubernetes-preserve-unknown-fields"];
    if (field !== undefined && !isKnown) throw new Error(`the CRD lacks ${path}.${name}`);
  }
  for (const name in schema.properties) {
    const field = fields[name] ?? schema.properties[name]?.default;
    if (field !== undefined)
      fields[name] = admitted(field, schema.properties[name], `${path}.${name}`);
  }
  return fields;
}

export class Api extends MemoryApi {
  /** By pod, the lines that its program has logged lately. */
  readonly logs = new Map<string, string[]>();
  readonly #newUid: () => string;

  constructor(clock: Clock, newUid: () => string) {
    super(clock);
    this.#newUid = newUid;
  }

  override put(...[resource, object, mode]: Parameters<MemoryApi["put"]>): KubeObject {
    const { kind } = resource;
    const old = this.find(resource, object.metadata.name);
    const { properties } = schemas.get(kind) ?? {};
    const spec = admitted(object.spec, properties?.["spec"], `${kind}.spec`);
    const status = admitted(object.status, properties?.["status"], `${kind}.status`) ?? old?.status;
    const isSame = old && isDeepStrictEqual(old.spec, JSON.parse(JSON.stringify(spec ?? null)));
    const generation = (old?.metadata.generation ?? 0) + (isSame ? 0 : 1);
    const uid = old?.metadata.uid ?? this.#newUid();
    const metadata = { ...object.metadata, namespace, uid, generation };
    return super.put(resource, { ...object, metadata, spec, status }, mode);
  }

  override client(): KubeApi {
    const client = super.client();
    const { logs } = this;
    const more = {
      create: async (...args: Parameters<KubeApi["create"]>) => {
        const [resource, { metadata }] = args;
        if (this.find(resource, metadata.name) === undefined) return await client.create(...args);
        throw new KubeError(409, "AlreadyExists", `${metadata.name} exists already`);
      },
      setFields: async (resource: Resource, { metadata }: KubeObject, fields: object) => {
        const object = structuredClone(await client.get(resource, namespace, metadata.name));
        for (const [pointer, value] of Object.entries(fields)) {
          const [last = "", ...parents] = pointer.split("/").slice(1).reverse();
          Reflect.set(
            parents.reduceRight((it, name) => Reflect.get(it, name), object),
            last,
            value,
          );
        }
        return this.put(resource, object);
      },
      async *logs(_namespace: string, pod: string) {
        yield* logs.get(pod) ?? [];
      },
    };
    return Object.assign(Object.create(client), more);
  }
}
