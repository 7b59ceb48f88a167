/** Safe printing of keys and names, for a program that needs nothing else of this folder. */

export { printable } from "../../lib/text/printable.ts";
export { bytesField, jsonLine, plural, shownKey } from "./text.ts";
