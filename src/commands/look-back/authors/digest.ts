// Compares the archive's versions with the cluster's, because a restore can use revisions again.

import { createHash } from "node:crypto";
import type { KeyVersion, Pages } from "../past/types.ts";

export class VersionDigest {
  readonly #hash = createHash("sha256");

  add({ key, value, modRevision, version, lease }: KeyVersion): this {
    const numbers = `${modRevision} ${version} ${lease} ${key.length} ${value.length} `;
    this.#hash.update(numbers).update(key).update(value);
    return this;
  }

  async addAll(pages: Pages): Promise<void> {
    for await (const page of pages) for (const kv of page) this.add(kv);
  }

  /** Call it once. */
  end(): string {
    return this.#hash.digest().toString("base64", 0, 12);
  }
}
