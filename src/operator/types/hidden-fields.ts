/** Finds stored fields that the installed CRD hides. See src/operator/definitions/DESIGN.md#hidden-fields. */

import type { KubeObject } from "../runtime/objects.ts";

/** Kubernetes' FieldsV1. The key `f:NAME` stands for a field, and `k:JSON` for an item of a list. */
interface FieldSet {
  readonly [key: string]: FieldSet;
}

/**
 * Whether metadata.managedFields names a field of spec or status that the object lacks. `object`
 * must come from a live read, because the informers keep no managedFields.
 */
export const mayHideFields = (object: KubeObject): boolean =>
  lacksManagedField(object, "spec") || hidesStatusFields(object);

/** Unlike a spec, a status is always written whole, so this answer needs no check of the CRD. */
export const hidesStatusFields = (object: KubeObject): boolean =>
  lacksManagedField(object, "status");

function lacksManagedField(object: KubeObject, part: "spec" | "status"): boolean {
  const entries = (object.metadata.managedFields ?? []) as readonly { fieldsV1?: FieldSet }[];
  return entries.some(({ fieldsV1 }) => lacksField(object[part], fieldsV1?.[`f:${part}`]));
}

function lacksField(value: unknown, fields: FieldSet = {}): boolean {
  return Object.entries(fields).some(([key, inner]) => {
    if (key.startsWith("k:")) return lacksField(itemOf(value, JSON.parse(key.slice(2))), inner);
    if (!key.startsWith("f:")) return false;
    const field: unknown = Object(value)[key.slice(2)];
    return field === undefined || lacksField(field, inner);
  });
}

function itemOf(list: unknown, keys: object): unknown {
  if (!Array.isArray(list)) return undefined;
  return list.find((item) => Object.entries(keys).every(([name, value]) => item[name] === value));
}
