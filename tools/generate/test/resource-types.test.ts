import assert from "node:assert/strict";
import { test } from "node:test";
import { readDefinitions, type Schema } from "../read-crds.ts";
import { resourceTypes } from "../resource-types.ts";
import { readTypeHints, type TypeHints } from "../type-hints.ts";

const text: Schema = { type: "string" };
const object = (properties: Record<string, Schema>, required: string[] = []): Schema => ({
  type: "object",
  properties,
  required,
});

/** The declarations for a resource Thing with this spec. */
function specTypes(spec: Schema, fields: TypeHints["fields"] = {}): string {
  const schema = object({ spec, status: object({ message: text }) });
  const files = resourceTypes([{ kind: "Thing", schema }], { imports: {}, fields });
  const code = files["src/operator/types/generated/spec.ts"] ?? "";
  return code.slice(code.indexOf("\n\n")).trim();
}

test("a field needs no hint", () => {
  const spec = object(
    {
      size: { type: "integer", description: "Such as */5.", default: 3 },
      days: { type: "array", items: { type: "string", enum: ["Sat", "Sun"] } },
      limits: { type: "object", additionalProperties: { "x-kubernetes-int-or-string": true } },
      owner: object({ name: { ...text, nullable: true } }, ["name"]),
    },
    ["size"],
  );
  assert.equal(
    specTypes(spec),
    `export interface ThingSpec {
  /** Such as *\\/5. The default is 3. */
  readonly size: number;
  readonly days?: readonly ("Sat" | "Sun")[];
  readonly limits?: Readonly<Record<string, number | string>>;
  readonly owner?: {
    readonly name: string | null;
  };
}`,
  );
});

test("hints name a type, make it stricter and add to its comments", () => {
  const steps = { type: "array", description: "The steps.", items: object({ phase: text }) };
  const fields = {
    "spec.steps": { name: "Step", required: ["phase"], note: "On the type." },
    phase: { enum: ["Up", "Down"], note: "On the field." },
  };
  assert.equal(
    specTypes(object({ steps }), fields),
    `/** The steps. On the type. */
export interface Step {
  /** On the field. */
  readonly phase: "Up" | "Down";
}

export interface ThingSpec {
  /** The steps. */
  readonly steps?: readonly Step[];
}`,
  );
});

const misfits: Record<string, [fields: TypeHints["fields"], error: RegExp]> = {
  "matches no field": [{ "one.gone": { note: "Lost." } }, /one\.gone/],
  "requires a field that the schema lacks": [{ one: { required: ["gone"] } }, /required gone/],
  "gives one name to two shapes": [{ "one, two": { name: "Ref" } }, /shapes differ/],
  "contradicts another": [{ one: { name: "A" }, "spec.one": { name: "B" } }, /two rows/],
  "repeats an enum": [{ mode: { enum: ["On"] } }, /has an enum/],
  "has an unknown word": [{ one: JSON.parse('{"nmae": "A"}') }, /nmae/],
};

for (const [fault, [fields, error]] of Object.entries(misfits)) {
  test(`a hint that ${fault} is refused`, () => {
    const spec = object({
      one: object({ name: text }),
      two: object({ name: text }, ["name"]),
      mode: { type: "string", enum: ["On", "Off"] },
    });
    assert.throws(() => specTypes(spec, fields), error);
  });
}

// A named type has only the comments of its first field, so a note for another one would be lost.
test("every note of type-hints.yaml is in the generated types", () => {
  const hints = readTypeHints();
  const code = Object.values(resourceTypes(readDefinitions(), hints)).join("");
  const unwrapped = code.replace(/\n +\* /g, " ");
  const notes = Object.values(hints.fields).flatMap(({ note }) => note ?? []);
  assert.deepEqual(
    notes.filter((note) => !unwrapped.includes(note)),
    [],
  );
});
