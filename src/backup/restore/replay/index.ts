/** Opens the archive at a target. It loads the server's code. */

export { findTarget } from "../../look-up/target.ts";
export { discardReplay, openArchive } from "./open.ts";
