// Writes the schema of job-schema.yaml between the markers of a definition.

import assert from "node:assert/strict";
import { readSharedSchema, withMarkedSchema } from "./marked-schema.ts";

interface JobSchema {
  readonly rules: readonly object[];
  readonly properties: object;
  readonly uses: Readonly<
    Record<string, { readonly omits?: readonly string[]; readonly replaces?: object }>
  >;
}

const { rules, properties, uses } = readSharedSchema<JobSchema>("job");

/** The marker of spec.pod stands among its own properties. The others stand in a `job`. */
export const withJobSchema = (definition: string): string =>
  withMarkedSchema(definition, "job", (use) => {
    assert.ok(uses[use], `job-schema.yaml has no use "${use}"`);
    const { omits = [], replaces } = uses[use];
    const fields = Object.fromEntries(
      Object.entries({ ...properties, ...replaces }).filter(([name]) => !omits.includes(name)),
    );
    return use === "pod" ? fields : { "x-kubernetes-validations": rules, properties: fields };
  });
