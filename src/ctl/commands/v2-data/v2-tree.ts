/** What `v2-copy` and `v2-to-v3` share: their connections, and the walk over a v2 tree. */

import type { FlagSpec, Invocation } from "../../../cli/index.ts";
import type { TlsOptions } from "../../../client/index.ts";
import {
  canonicalPath,
  KeyError,
  type Keys,
  V2Client,
  type V2NodeJson,
} from "../../../client/v2/index.ts";
import { askSecret } from "../../stdin.ts";
import { readTlsFiles } from "../../tls-flags.ts";
import { flag } from "../../v2/command.ts";

export const requestTimeoutMs = 60_000;
const copiesAtOnce = 32;
const keyNotFound = 100;

/** "from-" for the source of `v2-copy`. */
type FlagPrefix = "" | "from-";

export const tlsFlags = (prefix: FlagPrefix, server: string): FlagSpec[] => [
  flag("string", `${prefix}cacert`, `file with the CA that signed ${server}`),
  flag("string", `${prefix}cert`, `client certificate file for ${server}`),
  flag("string", `${prefix}key`, `client key file for ${server}`),
];

export const treeFlags: readonly FlagSpec[] = [
  flag("strings", "endpoints", "client URLs of the cluster to write to", "http://127.0.0.1:2379"),
  ...tlsFlags("", "--endpoints"),
  flag("strings", "hidden", "paths with a name that begins with _ to copy too; v2 lists none"),
  flag("bool", "overwrite", "write even though the destination is not empty"),
];

export function tlsFilesOf({ flags }: Invocation, prefix: FlagPrefix): TlsOptions {
  const path = (name: string): string => flags.string(prefix + name);
  return readTlsFiles(path("cert"), path("key"), path("cacert"));
}

/** `name:password` from a flag. Asks for a missing password. */
export function loginOf({ flags, out }: Invocation, flagName: string): string | undefined {
  const user = flags.string(flagName);
  if (user === "") return undefined;
  return user.includes(":") ? user : `${user}:${askSecret(`Password for --${flagName}: `, out)}`;
}

export const openV2 = (endpoints: string[], tls: TlsOptions, login: string | undefined): V2Client =>
  new V2Client({ endpoints, tls, login, headerTimeoutMs: 0, totalTimeoutMs: requestTimeoutMs });

/** A node of the source. Times are those of `performance.now`, and Infinity means never. */
export interface SourceNode {
  readonly key: string;
  /** Undefined for a directory. */
  readonly value: string | undefined;
  readonly expiresMs: number;
  /** The earliest expiry of the node and the directories above it. */
  readonly removedMs: number;
}

/** The TTL that ends at `timeMs`. Undefined for never. */
export const secondsUntil = (timeMs: number): number | undefined =>
  timeMs === Infinity ? undefined : Math.max(1, Math.ceil((timeMs - performance.now()) / 1000));

/** Copies each directory before what is in it. Holds one listing per level of the tree in memory. */
export class TreeWalk {
  readonly #source: Keys;
  readonly #copy: (node: SourceNode) => Promise<void>;
  keys = 0;
  directories = 0;
  /** Names and values with U+FFFD, which v2's JSON puts in place of bytes that are not UTF-8. */
  #replaced = 0;

  constructor(source: Keys, copy: (node: SourceNode) => Promise<void>) {
    this.#source = source;
    this.#copy = copy;
  }

  /** Copies the tree and the --hidden paths. Resolves to the source's index at the end. */
  async run({ flags, out }: Invocation): Promise<number> {
    const before = await this.#index();
    // These are read first, so that a mistyped path stops the command before it writes.
    const hidden: SourceNode[] = [];
    for (const path of flags.strings("hidden").toSorted()) hidden.push(await this.#find(path));
    await this.#copyChildren(root);
    for (const node of hidden) await this.#copyAll([node]);
    const after = await this.#index();
    if (after !== before) {
      out.error(
        `Warning: the source changed during the copy (index ${before} to ${after}). The copy may lack those changes.\n`,
      );
    }
    if (this.#replaced > 0) {
      out.error(
        `Warning: ${this.#replaced} names or values contain U+FFFD. The v2 API returns it for bytes that are not UTF-8, so these may not have been copied correctly.\n`,
      );
    }
    return after;
  }

  async #index(): Promise<number> {
    return (await this.#source.get("/", { quorum: true })).index;
  }

  /** Reads every directory on the way, for their TTLs. */
  async #find(path: string): Promise<SourceNode> {
    let found = root;
    for (const name of canonicalPath(path).split("/").filter(Boolean)) {
      const { node } = await this.#source.get(`${found.key}/${name}`, { quorum: true });
      found = sourceNode(node, found, performance.now());
    }
    return found;
  }

  async #copyChildren(directory: SourceNode): Promise<void> {
    const options = { quorum: true, sorted: true };
    const listing = await this.#source.get(directory.key, options).catch((error) => {
      // The directory was removed after its parent was listed.
      if (error instanceof KeyError && error.code === keyNotFound) return undefined;
      throw error;
    });
    const nowMs = performance.now();
    await this.#copyAll((listing?.node.nodes ?? []).map((it) => sourceNode(it, directory, nowMs)));
  }

  async #copyAll(nodes: readonly SourceNode[]): Promise<void> {
    const keys = nodes.filter(({ value }) => value !== undefined);
    for (let at = 0; at < keys.length;) {
      // Clients sort a queue by index as well as by name, so in-order keys are written one by one.
      const next = keys.slice(at, at + copiesAtOnce);
      const batch = next.some(isInOrderKey) ? next.slice(0, 1) : next;
      await Promise.all(batch.map((node) => this.#copyOne(node)));
      at += batch.length;
    }
    for (const directory of nodes.filter(({ value }) => value === undefined)) {
      await this.#copyOne(directory);
      await this.#copyChildren(directory);
    }
  }

  async #copyOne(node: SourceNode): Promise<void> {
    // Writing into a directory that has expired meanwhile would bring it back without a TTL.
    if (node.removedMs <= performance.now()) return;
    await this.#copy(node).catch((error: Error) => {
      throw new Error(`cannot copy ${node.key}: ${error.message}`);
    });
    if (node.value === undefined) this.directories++;
    else this.keys++;
    if (node.key.includes("\ufffd") || node.value?.includes("\ufffd")) this.#replaced++;
  }
}

export const isInOrderKey = ({ key }: SourceNode): boolean => /\/\d{20}$/.test(key);

const root: SourceNode = { key: "", value: undefined, expiresMs: Infinity, removedMs: Infinity };

/** Uses the TTL and not the time of expiry, because the source's clock may differ from ours. */
function sourceNode(node: V2NodeJson, parent: SourceNode, nowMs: number): SourceNode {
  const expiresMs = node.expiration === undefined ? Infinity : nowMs + (node.ttl ?? 0) * 1000;
  return {
    key: node.key ?? "",
    value: node.dir ? undefined : (node.value ?? ""),
    expiresMs,
    removedMs: Math.min(expiresMs, parent.removedMs),
  };
}
