/** Evaluates maintenance windows by the wall clock of their time zones. */
import { type EtcdCluster, type MaintenanceWindow, weekdays } from "../../../types/index.ts";

const dayMinutes = 24 * 60;
const weekMinutes = 7 * dayMinutes;

const minutesOf = (time: string): number => Number(time.slice(0, 2)) * 60 + Number(time.slice(3));

/** Minutes since Sunday 00:00 in this zone. Undefined if the zone is unknown. */
function minuteOfWeek(nowMs: number, timeZone = "UTC"): number | undefined {
  const fields = { weekday: "short", hour: "numeric", minute: "numeric" } as const;
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en-US", { ...fields, hourCycle: "h23", timeZone });
  } catch {
    return undefined;
  }
  const parts = Object.fromEntries(format.formatToParts(nowMs).map((it) => [it.type, it.value]));
  const day = (weekdays as readonly unknown[]).indexOf(parts["weekday"]);
  return day * dayMinutes + Number(parts["hour"]) * 60 + Number(parts["minute"]);
}

export const hasKnownZone = ({ timeZone }: MaintenanceWindow): boolean =>
  minuteOfWeek(0, timeZone) !== undefined;

/** A window with an unknown time zone is never open. */
export function isOpen(window: MaintenanceWindow, nowMs: number): boolean {
  const now = minuteOfWeek(nowMs, window.timeZone);
  if (now === undefined) return false;
  const start = minutesOf(window.start);
  const length = (minutesOf(window.end) - start + dayMinutes) % dayMinutes || dayMinutes;
  return (window.days ?? weekdays).some((day) => {
    const opening = weekdays.indexOf(day) * dayMinutes + start;
    return (now - opening + weekMinutes) % weekMinutes < length;
  });
}

/** Whether a maintenance window is open now. Also true for a cluster without any. */
export function allowsRestarts({ spec }: EtcdCluster, nowMs: number): boolean {
  const { maintenanceWindows: windows = [] } = spec;
  return windows.length === 0 || windows.some((window) => isOpen(window, nowMs));
}

/** Such as "Sat,Sun 02:00-04:00 Europe/Berlin". */
export const windowText = ({ days, start, end, timeZone = "UTC" }: MaintenanceWindow): string =>
  `${days?.join(",") ?? "daily"} ${start}-${end} ${timeZone}`;
