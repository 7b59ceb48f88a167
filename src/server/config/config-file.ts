/**
 * Reads --config-file: YAML or JSON whose keys are flag names. The file replaces all flags and
 * variables. As in etcd, durations are nanoseconds. No key with a value is dropped in silence: it
 * sets a flag, logs a warning or stops the start. Source: etcd server/embed/config.go configFromFile.
 */
import { parseAllDocuments, visit } from "yaml";
import { messageOf } from "../../lib/caught.ts";
import { fileKeys, refusedKeys, restrictions, singleNameKeys } from "./file-keys.ts";
import { type FlagInput, type ServerFlag, textOf } from "./flag.ts";
import { flagTable } from "./flag-table.ts";
import type { FlagValues } from "./flag-values.ts";
import type { ConfigLogLine } from "./types.ts";
import { flagInput, isMapping, isNull, isZero, Plain } from "./yaml-values.ts";

/** Sets the flags in the file's text, and adds warnings to `log`. Returns the first problem, or undefined. */
export function readConfigFile(
  text: string,
  values: FlagValues,
  log: ConfigLogLine[],
): string | undefined {
  const control = text.split("\n").findIndex((line) => controls.test(line));
  if (control >= 0) {
    return `line ${control + 1} has a control character; save the file as UTF-8 text`;
  }
  let content: unknown;
  try {
    content = parseYaml(text);
  } catch (error) {
    return `error unmarshaling YAML: ${messageOf(error).split("\n")[0]}`;
  }
  if (isNull(content)) return undefined;
  if (!isMapping(content)) {
    return "the configuration file must be a mapping of flags to values";
  }
  try {
    setAll(entriesOf(content, ""), values, log);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Characters that YAML 1.1 forbids (section 5.1). UTF-16 without a byte order mark has many. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const controls = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/**
 * Parses the first document and ignores the rest. The last of duplicate keys wins, as in go-yaml.
 * Unquoted scalars become Plain, because their meaning depends on the flag. Throws Error.
 */
function parseYaml(text: string): unknown {
  const [document] = parseAllDocuments(text, {
    version: "1.1",
    schema: "failsafe",
    merge: true,
    uniqueKeys: false,
    strict: false,
  });
  if (document === undefined || !("contents" in document)) return undefined;
  const [problem] = document.errors;
  if (problem !== undefined) throw problem;
  visit(document, {
    Scalar: (key, node) => {
      if (key !== "key" && node.type === "PLAIN") node.value = new Plain(node.source ?? "");
    },
  });
  return document.toJS();
}

/** Go matches keys by Unicode's case folding, in which the long s is an s. */
const fold = (key: string): string => key.toLowerCase().replaceAll("\u017f", "s");

const folded = <Value>(table: Readonly<Record<string, Value>>): ReadonlyMap<string, Value> =>
  new Map(Object.entries(table).map(([key, value]) => [fold(key), value]));

const rows = folded(fileKeys);
const singleNames = folded(singleNameKeys);
const replacements = folded(refusedKeys);

/** Flags that a file cannot set, as in etcd 3.7. */
const notInFiles = new Set(["discovery-fallback", "config-file"]);

interface FileEntry {
  /** As the file spells it, after its sections. */
  readonly key: string;
  /** The key in folded case. */
  readonly name: string;
  readonly value: unknown;
}

/** The keys that have a value, sorted as Go decodes them. Throws Error. */
function entriesOf(section: object, prefix: string): FileEntry[] {
  const sorted = Object.entries(section).sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.flatMap(([word, value]) => {
    if (isNull(value)) return [];
    const key = prefix + word;
    const name = fold(key);
    const isSection = [...rows.keys()].some((it) => it.startsWith(`${name}.`));
    if (!isSection) return [{ key, name, value }];
    if (!isMapping(value)) throw new Error(`${key} must be a mapping`);
    return entriesOf(value, `${key}.`);
  });
}

/** Throws Error. */
function setAll(entries: readonly FileEntry[], values: FlagValues, log: ConfigLogLine[]): void {
  const warn = (key: string, reason: string): void => {
    log.push({
      level: "warn",
      msg: "key of the configuration file has no effect",
      fields: { key, reason },
    });
  };
  const setBy = new Map<ServerFlag, { key: string; input: FlagInput }>();
  // If a flag is given by its name and by its nested key, etcd reads only the latter. So that comes last.
  const ordered = entries.toSorted((a, b) => Number(rows.has(a.name)) - Number(rows.has(b.name)));
  for (const entry of ordered) {
    const { key, name, value } = entry;
    const replacement = replacements.get(name);
    if (replacement !== undefined && !isZero(value)) {
      throw new Error(
        `${key} restricts access, but Quoin does not read it. Use ${replacement} instead`,
      );
    }
    const spec = rows.get(name) ?? flagTable.get(name);
    if (spec === undefined || spec.type === "obsolete" || notInFiles.has(name)) {
      warn(key, "Quoin does not read this key.");
      continue;
    }
    const input = inputOf(entry, spec);
    const earlier = setBy.get(spec);
    if (input === undefined || (input.length === 0 && earlier !== undefined)) continue;
    if (
      earlier !== undefined &&
      values.isChanged(spec) &&
      textOf(earlier.input) !== textOf(input)
    ) {
      if (restrictions.has(spec)) {
        throw new Error(
          `${earlier.key} and ${key} restrict access differently. Remove one of them`,
        );
      }
      warn(earlier.key, `${key} overrides it.`);
    }
    const problem = values.set(spec, input);
    if (problem !== undefined) throw invalid(key, problem);
    setBy.set(spec, { key, input });
    if (restrictions.has(spec) && !rows.has(name) && !isZero(value)) {
      log.push({
        level: "info",
        msg: "key of the configuration file restricts access",
        fields: { key, reason: "etcd ignores this key, and Quoin obeys it." },
      });
    }
  }
}

/** Undefined keeps the default. Throws Error. */
function inputOf({ key, name, value }: FileEntry, spec: ServerFlag): FlagInput | undefined {
  let input: FlagInput | undefined;
  try {
    input = flagInput(value, spec.type);
  } catch (error) {
    throw invalid(key, messageOf(error));
  }
  // In etcd, [""] refuses everyone who has a name. The default would admit them all.
  if (input === undefined && restrictions.has(spec) && !isZero(value)) {
    throw invalid(key, "its only name is empty. List the allowed names, or remove the key");
  }
  return typeof input === "string" && singleNames.has(name) ? [input] : input;
}

const invalid = (key: string, problem: string): Error =>
  new Error(`invalid value for ${key} in the file: ${problem}`);
