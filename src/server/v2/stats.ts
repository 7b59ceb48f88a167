/** The counters of /v2/stats/store, under etcd's names. They count from this member's start. */
import type { V2Event, WriteAction } from "../../core/v2store/index.ts";

export const newCounters = () => ({
  getsSuccess: 0,
  getsFail: 0,
  setsSuccess: 0,
  setsFail: 0,
  deleteSuccess: 0,
  deleteFail: 0,
  updateSuccess: 0,
  updateFail: 0,
  createSuccess: 0,
  createFail: 0,
  compareAndSwapSuccess: 0,
  compareAndSwapFail: 0,
  compareAndDeleteSuccess: 0,
  compareAndDeleteFail: 0,
  expireCount: 0,
});

type Counter = keyof ReturnType<typeof newCounters>;

export type V2Stats = Readonly<Record<Counter | "watchers", number>>;

/** Every member counts the events that it applies. */
export const successCounters: Readonly<Record<V2Event["action"], Counter>> = {
  set: "setsSuccess",
  delete: "deleteSuccess",
  update: "updateSuccess",
  create: "createSuccess",
  compareAndSwap: "compareAndSwapSuccess",
  compareAndDelete: "compareAndDeleteSuccess",
  expire: "expireCount",
};

/** A refusal is not in the log, so only the member that the client asked counts it. */
export const failureCounter = (action: WriteAction): Counter =>
  action === "set" ? "setsFail" : `${action}Fail`;

export function writesByAction(
  counters: Readonly<Record<Counter, number>>,
): Record<string, number> {
  const actions = Object.keys(successCounters).filter((it) => it !== "expire") as WriteAction[];
  return Object.fromEntries(
    actions.map((it) => [it, counters[successCounters[it]] + counters[failureCounter(it)]]),
  );
}
