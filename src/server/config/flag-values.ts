/** Parses the text of each type of flag, and holds the values. */
import { type MemberUrl, parseUrls } from "../../core/membership/index.ts";
import { featureGates } from "./feature-gates.ts";
import { type FlagInput, type FlagType, type FlagTypes, type ServerFlag, textOf } from "./flag.ts";
import { type FlagOptions, flags, flagTable } from "./flag-table.ts";
import type { RenamedFlag } from "./renamed-flags.ts";
import { checkedDuration, fail, ok, type Parsed, parseBool, parseInteger } from "./values.ts";

type Value = FlagTypes[FlagType];

/** The value of every flag: the last one set, or its default. */
export class FlagValues {
  readonly #values = new Map<string, Value>();
  readonly #set = new Set<string>();

  constructor() {
    for (const spec of [...flagTable.values(), ...Object.values(flags.fileOnly)]) {
      const initial = parseValue(spec, spec.initial, undefined);
      if (!initial.ok) throw new Error(`default of --${spec.name}: ${initial.error}`);
      this.#values.set(spec.name, initial.value);
    }
  }

  /** Sets a flag. Returns the parse error, or undefined. */
  set(spec: ServerFlag, input: FlagInput): string | undefined {
    const parsed = parseValue(spec, input, this.#values.get(spec.name));
    if (!parsed.ok) return parsed.error;
    this.#values.set(spec.name, parsed.value);
    this.#set.add(spec.name);
    return undefined;
  }

  /**
   * Gives the value of an earlier name to its successor. Returns false, and changes nothing, if the
   * successor is set too. A gate counts as set if it differs from its default.
   */
  carryOver({ name, successor }: RenamedFlag): boolean {
    const value = this.#values.get(name) as Value;
    if (typeof successor === "string") {
      const gates = this.#values.get(flags.featureGates.name) as FlagTypes["gates"];
      if (gates.get(successor) !== featureGates.get(successor)) return false;
      this.set(flags.featureGates, `${successor}=${value}`);
      return true;
    }
    if (this.isSet(successor)) return false;
    this.#values.set(successor.name, value);
    this.#set.add(successor.name);
    return true;
  }

  /** Whether the flag was given, even if with its default value. */
  isSet({ name }: ServerFlag): boolean {
    return this.#set.has(name);
  }

  /** Whether the flag's value differs from its default. */
  isChanged(spec: ServerFlag): boolean {
    if (!this.#set.has(spec.name)) return false;
    const initial = parseValue(spec, spec.initial, undefined);
    return initial.ok && printable(initial.value) !== printable(this.#values.get(spec.name));
  }

  /** The current values, each at its row's place in the options. */
  options(): FlagOptions {
    return this.#read(flags) as FlagOptions;
  }

  #read(node: ServerFlag | FlagGroup): unknown {
    if (!isFlag(node)) {
      return Object.fromEntries(Object.entries(node).map(([key, row]) => [key, this.#read(row)]));
    }
    const value = this.#values.get(node.name) as Value;
    return node.to === undefined ? value : node.to(value);
  }
}

type FlagGroup = { readonly [option: string]: ServerFlag | FlagGroup };

const isFlag = (node: ServerFlag | FlagGroup): node is ServerFlag => typeof node.name === "string";

function printable(value: unknown): string {
  return JSON.stringify(value instanceof Map ? [...value] : value);
}

/** Parses a flag's text as etcd does. The error is the part of Go's message after the colon. */
function parseValue(spec: ServerFlag, input: FlagInput, current: Value | undefined): Parsed<Value> {
  const text = textOf(input);
  const items = typeof input === "string" ? input.split(",") : input;
  const words = spec.words ?? [];
  switch (spec.type) {
    case "string":
      return ok(text);
    case "obsolete":
      return ok("");
    case "bool": {
      const value = parseBool(text);
      return value === undefined ? fail("parse error") : ok(value);
    }
    case "uint":
      return integer(text, false);
    case "int":
      return integer(text, true);
    case "uint32": {
      const value = parseInteger(text, false, 32);
      if (typeof value === "number") return ok(value);
      const why = value === "syntax" ? "invalid syntax" : "value out of range";
      return fail(`strconv.ParseUint: parsing ${JSON.stringify(text)}: ${why}`);
    }
    case "duration": {
      const value = checkedDuration(text);
      return value.ok ? value : fail("parse error");
    }
    case "urls":
      return text === "" ? ok(current ?? []) : uniqueUrls(text);
    case "origins":
      return text === "" || words.includes(text) ? ok(current ?? []) : uniqueUrls(text);
    case "set":
      return ok(text === "" && current === undefined ? [] : [...new Set(items)].sort());
    case "list":
      return ok(text === "" && current === undefined ? [] : items);
    case "choice":
      return words.includes(text) ? ok(text) : fail("invalid value");
    case "choices": {
      if (text === "" && current === undefined) return ok([]);
      const bad = text.split(",").find((w) => !words.includes(w));
      return bad === undefined ? ok(text.split(",")) : fail(`invalid value ${JSON.stringify(bad)}`);
    }
    case "gates":
      return parseGates(text, (current ?? featureGates) as ReadonlyMap<string, boolean>);
  }
}

function integer(text: string, signed: boolean): Parsed<number> {
  const value = parseInteger(text, signed, 64);
  if (typeof value === "number") return ok(value);
  return fail(value === "syntax" ? "parse error" : "value out of range");
}

function uniqueUrls(text: string): Parsed<MemberUrl[]> {
  const urls = parseUrls(text.split(","));
  if (!urls.ok) return urls;
  const byText = new Map(urls.value.map((u) => [u.text, u]));
  return ok([...byText.values()]);
}

function parseGates(
  text: string,
  current: ReadonlyMap<string, boolean>,
): Parsed<ReadonlyMap<string, boolean>> {
  const asked = new Map<string, boolean>();
  for (const pair of text.split(",")) {
    if (pair === "") continue;
    const eq = pair.indexOf("=");
    const name = (eq < 0 ? pair : pair.slice(0, eq)).trim();
    if (eq < 0) return fail(`missing bool value for ${name}`);
    const word = pair.slice(eq + 1).trim();
    const value = parseBool(word);
    if (value === undefined) {
      const why = `strconv.ParseBool: parsing ${JSON.stringify(word)}: invalid syntax`;
      return fail(`invalid value of ${name}=${word}, err: ${why}`);
    }
    asked.set(name, value);
  }
  const gates = new Map(current);
  for (const [name, value] of asked) {
    if (!featureGates.has(name)) return fail(`unrecognized feature gate: ${name}`);
    gates.set(name, value);
    if (name !== "AllAlpha" && name !== "AllBeta") continue;
    for (const [other, byDefault] of featureGates) {
      const isOfKind = byDefault === (name === "AllBeta") && !other.startsWith("All");
      if (isOfKind && !asked.has(other)) gates.set(other, value);
    }
  }
  return ok(gates);
}
