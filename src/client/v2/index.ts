/** A client of the v2 API. It has its own entry point, so v3 programs do not load node:http. */
export { V2Client, type V2Member } from "./client.ts";
export { ClusterError, ConnectionError, KeyError, V2ClientError } from "./errors.ts";
export { jsonOf, type V2Request } from "./http.ts";
export { type KeyResult, Keys, type V2NodeJson } from "./keys.ts";
export { canonicalPath } from "./url.ts";
