// Starts the etcd that is imported, and looks at whatever answers behind its Service.

import { createHash, randomBytes } from "node:crypto";
import { urlHost } from "../../rigs/network/url-host.ts";
import type { Recipe } from "../../rigs/tls/certificate-recipes.ts";
import { authority, clientTls, leaf } from "../../rigs/tls/certificates.ts";
import { Client, PermissionType } from "../../src/client/index.ts";
import { type Pod, resources, type Service } from "../../src/operator/types/index.ts";
import type { Authority, Issued } from "../../src/pki/index.ts";
import { isReady } from "../rig/cluster.ts";
import { api, execute, kubectl, loadImage } from "../rig/index.ts";
import { untilLasting } from "../rig/until-lasting.ts";
import { bitnamiObjects, rootUser } from "./bitnami.ts";
import { domainOf, hostOf, podNames, preloadMb } from "./objects.ts";
import { plainObjects } from "./plain.ts";

const tools = { "3.5": "etcd35", "3.6": "etcd36", "3.7": "etcd" };
const appUser = { name: "app", password: "of the application" };
/** Together they are more than the 5000 entries that etcd keeps when it cuts its log. */
const batches = 120;
const batchKeys = 50;
const ordinaryRecipe: Recipe = {
  authority: () => authority("old etcd"),
  leaf: (ca, hosts) => leaf(ca, { hosts }),
};

/** 3.5 and 3.6 are releases of Bitnami's chart with a password. 3.7 is a plain StatefulSet with mutual TLS. */
export interface Source {
  readonly version: keyof typeof tools;
  readonly replicas: number;
  /** The preStop hook of 3.5 does nothing, as in Milvus's image. */
  readonly hasIdleHook?: boolean;
  /** Makes the certificates of 3.7 and of its clients. */
  readonly recipe?: Recipe;
}

export class OldCluster {
  readonly namespace: string;
  readonly source: Source;
  readonly #scheme: "http" | "https";
  readonly #recipe: Recipe;
  readonly #ca: Authority;
  readonly #clientPair: Issued;
  /** Of the Service, from `start` on. */
  #address = "";

  constructor(namespace: string, source: Source) {
    this.namespace = namespace;
    this.source = source;
    this.#scheme = source.version === "3.7" ? "https" : "http";
    this.#recipe = source.recipe ?? ordinaryRecipe;
    this.#ca = this.#recipe.authority();
    this.#clientPair = this.#recipe.leaf(this.#ca, ["localhost"]);
  }

  async start(): Promise<void> {
    const { version, replicas, hasIdleHook } = this.source;
    const built = await execute(["bash", "e2e/cluster/images.sh", "etcd", tools[version]]);
    const [archive = "", image = ""] = built.split("\n");
    await loadImage(archive);
    const release = { namespace: this.namespace, image, replicas };
    await this.apply(
      version === "3.7"
        ? plainObjects(release, this.#recipe, this.#ca)
        : bitnamiObjects(release, version, hasIdleHook),
    );
    await this.hasPods(replicas);
    this.#address = `${urlHost((await this.#service()).spec?.clusterIP)}:2379`;
    await this.#fill();
  }

  async apply(items: readonly object[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await kubectl(["-n", this.namespace, "apply", "-f", "-"], list);
  }

  /** The members' client URLs. */
  get endpoints(): string[] {
    return podNames(this.source.replicas).map(
      (pod) => `${this.#scheme}://${hostOf(this.namespace, pod)}:2379`,
    );
  }

  /** Waits until the StatefulSet has this many pods, and all are ready. */
  async hasPods(count: number): Promise<void> {
    const holds = async (): Promise<boolean> => {
      const { items } = await api.list<Pod>(resources.pods, { namespace: this.namespace });
      const pods = items.filter(({ metadata }) => /^etcd-\d$/.test(metadata.name));
      return pods.length === count && pods.every(isReady);
    };
    await untilLasting(`${count} old pods`, holds, 300);
  }

  /** An administrator's client, on a new connection to the Service. */
  client(): Client {
    const serverName = `etcd.${domainOf(this.namespace)}`;
    const login =
      this.#scheme === "http"
        ? { user: rootUser }
        : { tls: { ...clientTls(this.#ca, this.#clientPair), serverName } };
    return new Client({
      endpoints: [`${this.#scheme}://${this.#address}`],
      requestTimeoutMs: 60_000,
      ...login,
    });
  }

  /** The settings of e2e/tools/application. */
  get application(): object {
    const endpoint = `${this.#scheme}://etcd.${domainOf(this.namespace)}:2379`;
    const { cert, key } = this.#clientPair;
    const login = this.#scheme === "http" ? appUser : { ca: this.#ca.cert, cert, key };
    return { endpoint, address: this.#address, ...login };
  }

  /** Who is behind the Service. Both lists are sorted. */
  async members() {
    using client = this.client();
    const { header, members } = await client.cluster.memberList();
    return {
      clusterId: header?.clusterId,
      names: members.map(({ name }) => name).sort(),
      ids: members.map(({ id }) => id).sort(),
      selector: (await this.#service()).spec?.selector,
    };
  }

  /** What `start` stored. Disposes of the client. */
  async contents(through = this.client()) {
    using client = through;
    const hash = createHash("sha256");
    for (let batch = 0; batch < batches; batch++) {
      const { kvs } = await client.kv.get(`data/${batch}/`, { prefix: true });
      for (const kv of kvs) hash.update(kv.key).update(kv.value).update(String(kv.modRevision));
    }
    return {
      data: hash.digest("hex"),
      needsLogin: (await client.auth.status()).enabled,
      roles: (await client.auth.userGet(appUser.name)).roles,
      permissions: (await client.auth.roleGet("app")).perm,
    };
  }

  #service(): Promise<Service> {
    return api.get(resources.services, this.namespace, "etcd");
  }

  async #fill(): Promise<void> {
    using client = this.client();
    const valueBytes = Math.ceil((preloadMb * 2 ** 20) / (batches * batchKeys));
    for (let batch = 0; batch < batches; batch++) {
      const put = (_: unknown, i: number) =>
        client.kv.put(`data/${batch}/${i}`, randomBytes(valueBytes));
      await untilLasting("the old cluster to store data", () =>
        Promise.all(Array.from({ length: batchKeys }, put)),
      );
    }
    for (const { name, password } of [rootUser, appUser]) {
      await client.auth.roleAdd(name);
      await client.auth.userAdd(name, password);
      await client.auth.userGrantRole(name, name);
    }
    await client.auth.roleGrantPermission("app", PermissionType.READWRITE, {
      key: "app/",
      rangeEnd: "app0",
    });
    if (this.#scheme === "http") await client.auth.enable();
  }
}
