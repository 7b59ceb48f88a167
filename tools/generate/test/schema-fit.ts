// Lets the compiler compare a handwritten type with the type that its schema gives.
// The API server drops a field that the schema lacks, and refuses a value that it does not allow.

import type { ArchiveTarget } from "../../../src/backup/index.ts";
import type { RestoreSource } from "../../../src/operator/types/index.ts";

/** The paths of all fields, such as "uncertain" and "uncertain.from". */
type Paths<T> = T extends readonly (infer Item)[]
  ? Paths<Item>
  : T extends object
    ? { [Key in keyof T & string]: Key | `${Key}.${Paths<T[Key]>}` }[keyof T & string]
    : never;

/** The fields that only one of the two has, and the values of `Written` that the schema refuses. */
export type Mismatch<Written, FromSchema> =
  | Exclude<Paths<Written>, Paths<FromSchema>>
  | Exclude<Paths<FromSchema>, Paths<Written>>
  | Exclude<Written, FromSchema | undefined>;

/** The compiler's error names what is in `Found`. */
export type NoMismatch<Found extends never> = Found;

/** A source has the fields of a target among its own, so no hint names `ArchiveTarget`. */
export type SourceHasTarget = NoMismatch<Exclude<keyof ArchiveTarget, keyof RestoreSource>>;
