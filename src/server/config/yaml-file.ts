/** Parses the YAML of --config-file as go-yaml does, and tells what go-yaml would drop in silence. */
import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  LineCounter,
  parseAllDocuments,
  visit,
} from "yaml";
import { Plain } from "./yaml-values.ts";

/** A key that is not read, because the same key follows or because it is not in the first document. */
export interface DroppedKey {
  /** As the file spells it, after its sections. */
  readonly key: string;
  readonly value: unknown;
  /** Completes "the key is dropped, because ...". */
  readonly cause: string;
}

export interface YamlFile {
  /** The first document. Unquoted scalars are Plain, because their meaning depends on the flag. */
  readonly content: unknown;
  readonly dropped: readonly DroppedKey[];
}

/** `isSection` tells which keys hold further keys. Throws Error if the first document is malformed. */
export function parseYamlFile(text: string, isSection: (key: string) => boolean): YamlFile {
  const lineCounter = new LineCounter();
  const documents = parseAllDocuments(text, {
    version: "1.1",
    schema: "failsafe",
    merge: true,
    uniqueKeys: false,
    strict: false,
    lineCounter,
  });
  const [first, ...later] = documents;
  if (first === undefined) return { content: undefined, dropped: [] };
  const [problem] = first.errors;
  if (problem !== undefined) throw problem;
  for (const document of documents) markPlainScalars(document);
  const lineAt = (offset = 0): number => lineCounter.linePos(offset).line;

  const repeatedKeys = (section: unknown, prefix: string): DroppedKey[] => {
    const pairs = pairsOf(section, first);
    const lastPairs = new Map(pairs.map((pair) => [pair.word, pair]));
    return pairs.flatMap((pair) => {
      const key = prefix + pair.word;
      const last = lastPairs.get(pair.word);
      if (last === pair) return isSection(key) ? repeatedKeys(pair.node, `${key}.`) : [];
      const cause = `line ${lineAt(last?.offset)} repeats ${key}`;
      return { key, value: valueIn(pair.node, first), cause };
    });
  };
  const laterKeys = later.flatMap((document) => {
    const cause = `only the first document is read, and another begins in line ${lineAt(document.range[0])}`;
    return pairsOf(document.contents, document).map(({ word, node }) => ({
      key: word,
      value: valueIn(node, document),
      cause,
    }));
  });
  return {
    content: first.toJS(),
    dropped: [...repeatedKeys(first.contents, ""), ...laterKeys],
  };
}

function markPlainScalars(document: Document): void {
  visit(document, {
    Scalar: (key, node) => {
      if (key !== "key" && node.type === "PLAIN") node.value = new Plain(node.source ?? "");
    },
  });
}

interface KeyedNode {
  readonly word: string;
  readonly offset: number | undefined;
  readonly node: unknown;
}

/** Empty unless `section` is a mapping. It leaves out `<<`, whose keys are meant to be overridden. */
function pairsOf(section: unknown, document: Document): KeyedNode[] {
  const mapping = isAlias(section) ? section.resolve(document) : section;
  if (!isMap(mapping)) return [];
  return mapping.items.flatMap(({ key, value: node }) =>
    isScalar(key) && key.source && key.source !== "<<"
      ? { word: key.source, offset: key.range?.[0], node }
      : [],
  );
}

/** A later document may be malformed, and etcd starts anyway. So a value that cannot be read is its text. */
function valueIn(node: unknown, document: Document): unknown {
  try {
    return isNode(node) ? node.toJS(document) : undefined;
  } catch {
    return String(node);
  }
}
