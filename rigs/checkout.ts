import { join } from "node:path";

/** The top folder of this checkout. */
export const root = join(import.meta.dirname, "..");
