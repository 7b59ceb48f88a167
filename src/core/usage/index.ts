/** Counts what clients take from a member, in bounded memory (src/server/fair-share/DESIGN.md#counting). */
export { Ledger, periodMs, type UsageReport } from "./ledger.ts";
export { prefixOf } from "./prefix.ts";
export { add, type Figures, loadOf, newRow, type Row, type RowName } from "./rows.ts";
export { hostOf } from "./table.ts";
