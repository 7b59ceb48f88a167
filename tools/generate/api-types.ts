// Finds the fields and rules that several objects of the API reference have in common.

/** A field, a rule, or the use of a shared type. Entries with equal `text` are printed alike. */
export type Entry = { readonly text: string } & (
  | { readonly kind: "rule" }
  | { readonly kind: "use"; readonly type: Shape }
  | Field
);

export interface Field {
  readonly kind: "field";
  readonly name: string;
  readonly isRequired: boolean;
  readonly type: string;
  readonly notes: readonly string[];
  /** What stands between its name and the names of its children. */
  readonly suffix: string;
  readonly children: Shape;
}

/** The contents of an object. A shared type has the `place` of its first use. */
export interface Shape {
  readonly place: string;
  entries: readonly Entry[];
}

export const entriesOf = <K extends Entry["kind"]>({ entries }: Shape, kind: K) =>
  entries.filter((entry): entry is Entry & { kind: K } => entry.kind === kind);

/** Less text is easier to read in place than behind a link. */
const wholeCharsMin = 120;
/** If only a part of an object is shared, the reader has to look in two places. */
const partCharsMin = 450;

/** Moves common entries out of `roots` into shared types, the largest first, and returns those. */
export function extractTypes(roots: readonly Shape[]): Shape[] {
  const types: Shape[] = [];
  for (;;) {
    const shapes = [...new Set(roots.flatMap(shapesIn))].filter(
      ({ entries }) => charsOf(entries) >= wholeCharsMin,
    );
    const [type] = shapes
      .flatMap((a, i) => shapes.slice(i + 1).flatMap((b) => commonPart(a, b) ?? []))
      .sort((a, b) => charsOf(b.entries) - charsOf(a.entries));
    if (type === undefined) return types;
    const use: Entry = { kind: "use", type, text: `#${types.push(type)}` };
    for (const shape of shapes.filter((it) => type.entries.every((entry) => has(it, entry)))) {
      shape.entries = [use, ...shape.entries.filter((entry) => !has(type, entry))];
    }
  }
}

/** Undefined if it is not worth a type. */
function commonPart(a: Shape, b: Shape): Shape | undefined {
  const part = { place: a.place, entries: a.entries.filter((entry) => has(b, entry)) };
  const isWhole = [a, b].every(({ entries }) => entries.length === part.entries.length);
  const isLarge = isWhole || charsOf(part.entries) >= partCharsMin;
  return isLarge && entriesOf(part, "field").length > 1 ? part : undefined;
}

const shapesIn = (shape: Shape): Shape[] => [
  shape,
  ...entriesOf(shape, "use").flatMap(({ type }) => shapesIn(type)),
  ...entriesOf(shape, "field").flatMap(({ children }) => shapesIn(children)),
];

const has = ({ entries }: Shape, { text }: Entry): boolean =>
  entries.some((it) => it.text === text);

const charsOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { text }) => sum + text.length, 0);
