/** Safe printing of keys and names, for a program that needs nothing else of this folder. */

export { bytesField, jsonLine, plural, printable, shownKey } from "./text.ts";
