// The fair share on slow disks and links, with members that have and have not seen a fast log before.

import { alone, follower, leader, testSlowLog } from "./l2/slow-log.ts";

const rows = [
  { syncMs: 2000, perSecond: 10, bytes: 50_000, places: [alone] },
  { syncMs: 1100, perSecond: 10, bytes: 10_000, places: [alone, leader, follower] },
  { syncMs: 1100, perSecond: 60, bytes: 2000, places: [alone] },
  { syncMs: 900, perSecond: 40, bytes: 100_000, places: [alone] },
  { syncMs: 700, perSecond: 50, bytes: 10_000, places: [leader] },
  { syncMs: 600, perSecond: 20, bytes: 50_000, places: [alone, leader, follower] },
  { syncMs: 300, perSecond: 40, bytes: 50_000, places: [alone] },
  { syncMs: 200, perSecond: 200, bytes: 10_000, places: [alone] },
  { linkMs: 150, perSecond: 20, bytes: 50_000, places: [follower] },
  { linkMs: 300, perSecond: 15, bytes: 10_000, places: [leader, follower] },
];

for (const row of rows) {
  for (const place of row.places) for (const bursts of [0, 5]) testSlowLog(row, place, bursts);
}
