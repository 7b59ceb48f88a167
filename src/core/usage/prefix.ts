/** Chooses the prefix under which a key's requests are counted. */
import { latin1Of } from "../../lib/bytes/bytes.ts";

const slash = 0x2f;
const colon = 0x3a;
const prefixBytesMax = 128;
const levels = 2;
/** Kubernetes' keys are ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME. */
const kubernetesLevels = 4;
const kubernetesRoots = ["/registry/", "/kubernetes.io/", "/openshift.io/"];

function beginsWith(key: Uint8Array, text: string): boolean {
  for (let i = text.length - 1; i >= 0; i--) if (key[i] !== text.charCodeAt(i)) return false;
  return true;
}

/**
 * The key's first levels with their slashes, or else with their colons, as latin1. The last part of a key is its name, and no level.
 * If the prefix equals `likely`, that string is returned, which saves making and hashing a new one.
 */
export function prefixOf(key: Uint8Array, likely = ""): string {
  const end = endOfLevels(key, slash) || endOfLevels(key, colon);
  return end === likely.length && beginsWith(key, likely) ? likely : latin1Of(key, 0, end);
}

function endOfLevels(key: Uint8Array, separator: number): number {
  const length = Math.min(key.length, prefixBytesMax);
  let end = 0;
  for (let i = 1, left = levels; i < length && left > 0; i++) {
    if (key[i] !== separator) continue;
    if (end === 0 && key[0] === slash && isKubernetesRoot(key, i + 1)) left = kubernetesLevels;
    end = i + 1;
    left--;
  }
  return end;
}

function isKubernetesRoot(key: Uint8Array, length: number): boolean {
  for (const root of kubernetesRoots)
    if (root.length === length && beginsWith(key, root)) return true;
  return false;
}

/** The prefix without its last level. */
export const parentOf = (prefix: string): string =>
  prefix.slice(0, prefix.lastIndexOf(prefix.slice(-1), prefix.length - 2) + 1).replace(/^.$/, "");
