/** Computes when a CronJob runs. Pure. */
import { Cron } from "croner";
import { parseDuration } from "../../../lib/text/duration.ts";

const every = "@every ";
const hourMs = 3_600_000;
/** The offsets of the world's time zones, in whole hours. */
const offsetsMs = Array.from({ length: 27 }, (_, at) => (at - 12) * hourMs);
/** The highest value of each field. Kubernetes has no weekday 7. */
const fieldMaxima = [59, 23, 31, 12, 6];

/**
 * Whether two runs lie after `afterMs` and not after `untilMs`. False if the schedule cannot be
 * read. Without `timeZone`, the kube-controller-manager uses its own zone, which the operator cannot
 * know. The runs must then be due in every zone.
 */
export function areTwoRunsDue(
  { schedule, timeZone }: { readonly schedule: string; readonly timeZone?: string | undefined },
  afterMs: number,
  untilMs: number,
): boolean {
  if (schedule.startsWith(every)) {
    const periodMs = parseDuration(schedule.slice(every.length));
    return periodMs !== undefined && afterMs + 2 * periodMs <= untilMs;
  }
  const pattern = schedule.startsWith("@")
    ? schedule
    : schedule.trim().split(/\s+/).map(plainField).join(" ");
  const options = timeZone === undefined ? { utcOffset: 0 } : { timezone: timeZone };
  if (!Cron.validate(pattern, options).valid) return false;
  const cron = new Cron(pattern, options);
  return (timeZone === undefined ? offsetsMs : [0]).every((offsetMs) => {
    const [, second] = cron.nextRuns(2, new Date(afterMs + offsetMs));
    return second !== undefined && second.getTime() <= untilMs + offsetMs;
  });
}

/**
 * Rewrites the forms that only Kubernetes accepts, such as `5/15`, `?` and a step beyond the range.
 * A field with a plain star becomes that star, because Kubernetes then requires both the day and the
 * weekday to match.
 */
function plainField(field: string, at: number): string {
  const max = fieldMaxima[at] ?? 0;
  const items = field
    .replaceAll("+", "")
    .split(",")
    .filter((item) => item !== "")
    .map((item) => {
      const [range = "", stepText] = item.split("/");
      const step = Number(stepText ?? 1);
      const isStar = /^[*?]/.test(range);
      if (isStar && step === 1) return "*";
      const first = isStar ? (at === 2 || at === 3 ? 1 : 0) : range.split("-")[0];
      if (step > max) return `${first}`;
      if (stepText === undefined) return range;
      return `${!isStar && range.includes("-") ? range : `${first}-${max}`}/${step}`;
    });
  return items.includes("*") ? "*" : items.join(",");
}
