// An API server with one namespace. It fills in the CRDs' defaults, and refuses their unknown fields.

import { isDeepStrictEqual } from "node:util";
import { type KubeApi, KubeError, type Resource } from "../../../../src/operator/runtime/index.ts";
import type { KubeObject } from "../../../../src/operator/types/index.ts";
import type { Clock } from "../../../../src/ports/index.ts";
import { admitted } from "../../status/crd-fields.ts";
import { MemoryApi } from "../../waits/memory-api.ts";

export const namespace = "shop";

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
    const spec = admitted(kind, "spec", object.spec);
    const status = admitted(kind, "status", object.status) ?? old?.status;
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
