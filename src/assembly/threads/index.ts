// The threads that serve client connections beside the main thread.

export { defaultThreads } from "./placement.ts";
export { ClientThreads } from "./pool.ts";
export { startWorker } from "./start.ts";
