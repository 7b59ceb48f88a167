/** Leases: grants, renewals, expiry and attached keys. */

export { Lessor } from "./lessor.ts";
export type * from "./types.ts";
