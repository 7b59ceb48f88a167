/** What another program needs to connect as etcdctl does. */

export { globalFlags, prepareConnection } from "../global-flags.ts";
export { asCommandError, openClient } from "../globals.ts";
