import { until } from "../../rigs/until.ts";

const longestPauseMs = 300;

/**
 * `until` for a state that stays once it is reached. It asks less often, because every request to the API
 * server takes processor time from the pods that the test waits for.
 */
export const untilLasting: typeof until = (what, look, seconds) =>
  until(what, look, seconds, longestPauseMs);
