/**
 * Reads --config-file: YAML or JSON whose keys are flag names. The file replaces all flags and
 * variables. As in etcd, durations are nanoseconds. No key with a value is dropped in silence: it
 * sets a flag, logs a warning or stops the start. Source: etcd server/embed/config.go configFromFile.
 */
import { messageOf } from "../../lib/caught.ts";
import { fileKeys, refusedKeys, restrictions, singleNameKeys } from "./file-keys.ts";
import { type FlagInput, type ServerFlag, textOf } from "./flag.ts";
import { flagTable } from "./flag-table.ts";
import type { FlagValues } from "./flag-values.ts";
import { isAccessLooser } from "./looser-access.ts";
import type { ConfigLogLine } from "./types.ts";
import { type DroppedKey, parseYamlFile, type YamlFile } from "./yaml-file.ts";
import { flagInput, isMapping, isNull, isZero } from "./yaml-values.ts";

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
  let file: YamlFile;
  try {
    file = parseYamlFile(text, isSection);
  } catch (error) {
    return `error unmarshaling YAML: ${messageOf(error).split("\n")[0]}`;
  }
  const content = isNull(file.content) ? {} : file.content;
  if (!isMapping(content)) {
    return "the configuration file must be a mapping of flags to values";
  }
  try {
    const settings = setAll(entriesOf(content, ""), values, log);
    for (const dropped of file.dropped) reportDropped(dropped, settings, log);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Characters that YAML 1.1 forbids (section 5.1). UTF-16 without a byte order mark has many. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const controls = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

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

const isSection = (key: string): boolean =>
  [...rows.keys()].some((it) => it.startsWith(`${fold(key)}.`));

/** The keys that have a value, sorted as Go decodes them. */
function entriesOf(section: object, prefix: string): FileEntry[] {
  const sorted = Object.entries(section).sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.flatMap(([word, value]) => {
    if (isNull(value)) return [];
    const key = prefix + word;
    return isSection(key) && isMapping(value)
      ? entriesOf(value, `${key}.`)
      : [{ key, name: fold(key), value }];
  });
}

/** The key and the value that have set a flag. */
interface Setting {
  readonly key: string;
  readonly input: FlagInput;
}

type Settings = ReadonlyMap<ServerFlag, Setting>;

const noEffect = (key: string, reason: string): ConfigLogLine => ({
  level: "warn",
  msg: "key of the configuration file has no effect",
  fields: { key, reason },
});

/** Throws Error. */
function setAll(entries: readonly FileEntry[], values: FlagValues, log: ConfigLogLine[]): Settings {
  const setBy = new Map<ServerFlag, Setting>();
  // If a flag is given by its name and by its nested key, etcd reads only the latter. So that comes last.
  const ordered = entries.toSorted((a, b) => Number(rows.has(a.name)) - Number(rows.has(b.name)));
  for (const entry of ordered) {
    const { key, name, value } = entry;
    if (isSection(key)) throw new Error(`${key} must be a mapping`);
    const replacement = replacements.get(name);
    if (replacement !== undefined && !isZero(value)) {
      throw new Error(
        `${key} restricts access, but Quoin does not read it. Use ${replacement} instead`,
      );
    }
    const spec = rows.get(name) ?? flagTable.get(name);
    if (spec === undefined || spec.type === "obsolete" || notInFiles.has(name)) {
      log.push(noEffect(key, "Quoin does not read this key."));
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
      log.push(noEffect(earlier.key, `${key} overrides it.`));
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
  return setBy;
}

/** Warns of the key, or of each key in it. Throws Error if access is looser without one. */
function reportDropped(dropped: DroppedKey, settings: Settings, log: ConfigLogLine[]): void {
  const keptOf = (spec: ServerFlag): string[] => itemsIn(settings.get(spec)?.input, spec);
  for (const { key, name, value } of entriesOf({ [dropped.key]: dropped.value }, "")) {
    const spec = rows.get(name) ?? flagTable.get(name);
    const isLooser =
      spec === undefined
        ? replacements.has(name) && !isZero(value)
        : isAccessLooser(spec, itemsIn(value, spec), keptOf);
    if (isLooser) {
      throw new Error(
        `${key} restricts access, but would be dropped, because ${dropped.cause}. Write each key and section once, in one document`,
      );
    }
    log.push(noEffect(key, `It is dropped, because ${dropped.cause}.`));
  }
}

/** The items of a value. It has none if it is absent, false, or of no use to the flag. */
function itemsIn(value: unknown, { type }: ServerFlag): string[] {
  let text: string;
  try {
    text = textOf(flagInput(value, type) ?? "");
  } catch {
    return [];
  }
  if (type === "bool") return /^(1|t|true)$/i.test(text) ? ["true"] : [];
  return text.split(",").flatMap((item) => item.trim() || []);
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
