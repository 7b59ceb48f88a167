/** What another program needs to connect as etcdctl does. */

export { type LookUp, lookUpEndpoints } from "../discovery.ts";
export { prepareConnection } from "../global-flags.ts";
export { asCommandError, openClient } from "../globals.ts";
export { readTlsFiles } from "../tls-flags.ts";
export { connectionFlags, formatFlag, wantsJson, writeOutFlag } from "./flags.ts";
