/** Opens the archive at a target. It loads the server's code. */

export { findTarget } from "./find.ts";
export { discardReplay, openArchive } from "./open.ts";
