/**
 * Recovers the original bytes of arguments and variables from /proc. Node replaces bytes that are
 * not UTF-8.
 */
import { textOfBytes } from "../lib/bytes/byte-text.ts";

const replacement = "\ufffd";

/**
 * `argv` must be the last arguments of this process. Returns them decoded by `textOfBytes`. Returns
 * undefined if Node may have changed one and /proc cannot be read.
 */
export function typedArguments(argv: readonly string[]): readonly string[] | undefined {
  if (!argv.some((word) => word.includes(replacement))) return argv;
  return readWords("/proc/self/cmdline")?.slice(-argv.length);
}

/** The environment, decoded by `textOfBytes`. If /proc cannot be read, the values are unchanged. */
export function typedEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const changed = Object.keys(env).filter((name) => env[name]?.includes(replacement));
  if (changed.length === 0) return env;
  const words = readWords("/proc/self/environ") ?? [];
  const typed = new Map(words.map(split));
  return {
    ...env,
    ...Object.fromEntries(changed.map((name) => [name, typed.get(name) ?? env[name]])),
  };
}

function split(word: string): [string, string] {
  const at = word.indexOf("=");
  return [word.slice(0, at), word.slice(at + 1)];
}

/** Splits a file of proc(5) at its zero bytes. Returns undefined if it cannot be read. */
function readWords(path: string): string[] | undefined {
  let bytes: Buffer;
  try {
    bytes = process.getBuiltinModule("node:fs").readFileSync(path);
  } catch {
    return undefined;
  }
  const words: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(0, at);
    words.push(textOfBytes(bytes.subarray(at, end)));
    at = end + 1;
  }
  return words;
}
