/** Parses the log rotation flags. Source: etcd server/embed/config_logging.go setupLogRotation. */

import { messageOf } from "../../lib/caught.ts";
import type { FlagOptions } from "./flag-table.ts";
import type { LogRotationConfig } from "./types.ts";
import { fail, ok, type Parsed } from "./values.ts";

/** lumberjack's default for a size of 0. */
const defaultMegabytes = 100;
const dayMs = 86_400_000;
const plainOutputs = new Set(["default", "stderr", "stdout"]);

/** The value is undefined if rotation is off. */
export function logRotation(options: FlagOptions): Parsed<LogRotationConfig | undefined> {
  if (!options.log.enableRotation) return ok(undefined);
  const outputs = options.log.outputs;
  const files = outputs.filter((o) => !plainOutputs.has(o)).length;
  if ((outputs.length === 1 && files === 0) || files > 1) {
    return fail(
      "--log-outputs requires a single file path when --log-rotate-config-json is defined",
    );
  }
  let json: unknown;
  try {
    json = JSON.parse(options.log.rotationJson);
  } catch (error) {
    return fail(`improperly formatted log rotation config: ${messageOf(error)}`);
  }
  // Go decodes JSON null by leaving the struct unchanged.
  const fields = (json ?? {}) as Record<string, unknown>;
  const number = (name: string): number => Number(fields[name] ?? 0);
  const numbers = ["maxsize", "maxage", "maxbackups"].map(number);
  if (typeof fields !== "object" || Array.isArray(fields) || !numbers.every(Number.isSafeInteger)) {
    return fail("invalid log rotation config: maxsize, maxage and maxbackups must be integers");
  }
  return ok({
    maxBytes: (number("maxsize") || defaultMegabytes) * 2 ** 20,
    maxAgeMs: number("maxage") * dayMs,
    maxBackups: number("maxbackups"),
    localTime: fields["localtime"] === true,
    compress: fields["compress"] === true,
  });
}
