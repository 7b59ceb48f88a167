/** `history`, `diff`, `undo`, `du` and `export` for a program that brings its own connection. See DESIGN.md. */

export { printable } from "../../lib/text/printable.ts";
export type { AskStorage } from "./past/types.ts";
export { askRemotely, hashOfToken, listeningMessage } from "./remote/client.ts";
export { lookBackCommands, runLookBackCommand } from "./run.ts";
export { storageFlags } from "./stored/flags.ts";
