/** Query strings and form bodies, read as Go's net/url reads them. Every string here is bytes in latin1. */
import { fromLatin1, latin1Of } from "../../lib/bytes/bytes.ts";

/** The first value of each name. */
export type Form = Map<string, string>;

/** Go's limits on a form body and on the number of its fields. */
export const formBytesMax = 10 << 20;
const fieldsMax = 10_000;
/** No field of v2 has a longer name. Very long ones would all collide in the Map. */
const nameLengthMax = 64;

const badEscape = /%(?![0-9a-f]{2}).{0,2}/is;
const percent = 0x25;
const plus = 0x2b;
const space = 0x20;

/** Decodes percent escapes, which must be well-formed. In a form, a plus sign is a space. */
export function unescaped(text: string, where: "path" | "form"): string {
  if (!text.includes("%") && !text.includes("+")) return text;
  const bytes = fromLatin1(text);
  let length = 0;
  const forPlus = where === "form" ? space : plus;
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at]!;
    if (byte === percent) byte = 16 * hexDigit(bytes[++at]!) + hexDigit(bytes[++at]!);
    else if (byte === plus) byte = forPlus;
    bytes[length++] = byte;
  }
  return latin1Of(bytes, 0, length);
}

const hexDigit = (code: number): number => (code & 0x0f) + (code > 0x39 ? 9 : 0);

/** Adds the fields whose names are not in `form` yet. Returns Go's error text if `text` is malformed. */
export function addFields(form: Form, text: string): string | undefined {
  if (text === "") return undefined;
  const fields = text.split("&", fieldsMax + 1);
  if (fields.length > fieldsMax) return "number of URL query parameters exceeded limit";
  if (text.includes(";")) return "invalid semicolon separator in query";
  for (const field of fields) {
    const cut = field.indexOf("=");
    const [rawName, rawValue] = cut < 0 ? [field, ""] : [field.slice(0, cut), field.slice(cut + 1)];
    const bad = field.includes("%") ? (badEscape.exec(rawName) ?? badEscape.exec(rawValue)) : null;
    if (bad !== null) return `invalid URL escape ${JSON.stringify(bad[0])}`;
    const name = unescaped(rawName, "form");
    if (name.length <= nameLengthMax && !form.has(name))
      form.set(name, unescaped(rawValue, "form"));
  }
  return undefined;
}
