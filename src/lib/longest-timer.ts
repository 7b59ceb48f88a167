// The limit of Node's timers.

/** About 25 days. `setTimeout` fires at once for a longer delay, so cap every delay that a user can choose. */
export const longestTimerMs = 2 ** 31 - 1;
