// The keys that the administrator has made so far, and the flags that name them.

import { identityOf, recipientOf } from "../outside/age.ts";
import type { Scene } from "../scene.ts";

export class Keys {
  /** What new programs encrypt to. Undefined while encryption is off. */
  current: number | undefined;
  /** The first two are never used, so that a ring with all keys differs from one with the newest. */
  readonly all = [0, 1];
  changedMs = 0;
  readonly #scene: Scene;

  constructor(scene: Scene) {
    this.#scene = scene;
    if (scene.swarm.isEncrypted) this.change();
  }

  change(): void {
    this.current = this.all.length;
    this.all.push(this.current);
    this.changedMs = this.#scene.world.nowMs;
  }

  /** Writes these private keys into the file, and returns the flag that names it. */
  identityFlag(path: string, keys: readonly number[]): string {
    this.#scene.files.write(path, keys.map(identityOf).join("\n"));
    return `--identity-file=${path}`;
  }

  /** For a program that stores. A proof needs private keys. */
  storingFlags(key: number | undefined): string[] {
    if (key === undefined) return [];
    const opening = this.#scene.swarm.hasProofs ? [this.identityFlag("/keys/all", this.all)] : [];
    return [`--encrypt-to=${recipientOf(key)}`, ...opening];
  }
}
