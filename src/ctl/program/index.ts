/** What another program needs to connect as etcdctl does. */

export { prepareConnection } from "../global-flags.ts";
export { asCommandError, openClient } from "../globals.ts";
export { connectionFlags, formatFlag, wantsJson, writeOutFlag } from "./flags.ts";
