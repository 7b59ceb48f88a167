// Writes JSON exactly as Go's encoding/json does.

/**
 * 64-bit integers are bare numbers, and bytes are base64. `<`, `>` and `&` are escaped. Fields keep
 * their order.
 */
export type Json =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | Uint8Array
  | readonly Json[]
  | { readonly [name: string]: Json };

const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\b": "\\b",
  "\f": "\\f",
};

const hex4 = (c: string): string => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`;

const goString = (text: string): string =>
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is escaped
  `"${text.replace(/["\\\u0000-\u001f<>&\u2028\u2029]/g, (c) => escapes[c] ?? hex4(c))}"`;

/** The names of fields are few and come from the code. A long list repeats them for each item. */
const labels = new Map<string, string>();

const labelOf = (name: string): string => `${goString(name)}:`;

/** Passes the text to `write` in pieces. Undefined fields are omitted. */
export function writeGoJson(value: Json, write: (text: string) => void): void {
  if (value === null || value === undefined) write("null");
  else if (typeof value === "string") write(goString(value));
  else if (typeof value !== "object") write(String(value));
  else if (value instanceof Uint8Array) write(`"${base64Of(value)}"`);
  else if (isArray(value)) {
    write("[");
    for (let i = 0; i < value.length; i++) {
      if (i > 0) write(",");
      writeGoJson(value[i], write);
    }
    write("]");
  } else {
    let separator = "";
    write("{");
    for (const name in value) {
      if (value[name] === undefined) continue;
      write(separator + labels.getOrInsertComputed(name, labelOf));
      writeGoJson(value[name], write);
      separator = ",";
    }
    write("}");
  }
}

export function goJson(value: Json): string {
  let whole = "";
  writeGoJson(value, (text) => {
    whole += text;
  });
  return whole;
}

const base64Of = (bytes: Uint8Array): string =>
  (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString("base64");

const isArray = (value: Json): value is readonly Json[] => Array.isArray(value);

/** Removes fields with zero values, like Go's omitempty. An empty nested record is kept. */
export function omitEmpty(record: { readonly [name: string]: Json }): Json {
  const kept: Record<string, Json> = {};
  for (const name in record) if (!isEmpty(record[name])) kept[name] = record[name];
  return kept;
}

function isEmpty(value: Json): boolean {
  if (value === undefined || value === null || value === "" || value === false) return true;
  if (value === 0 || value === 0n) return true;
  return (value instanceof Uint8Array || Array.isArray(value)) && value.length === 0;
}
