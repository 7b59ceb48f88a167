/** `kubectl quoin`, a plugin of kubectl. `main.ts` is its program. */
export { runPlugin } from "./run.ts";
