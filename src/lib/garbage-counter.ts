// Collects garbage sooner than V8 would.

/** Returns a function that counts garbage, in any unit. It calls `collect` each time the count reaches `max`. */
export function garbageCounter(max: number, collect: () => void): (amount: number) => void {
  let count = 0;
  return (amount) => {
    count += amount;
    if (count < max) return;
    count = 0;
    collect();
  };
}
