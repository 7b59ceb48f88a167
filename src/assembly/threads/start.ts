// Starts a client thread from the sources. A bundle has its own form of this file (../../../tools/bundle/thread.ts).

import { Worker, type WorkerOptions } from "node:worker_threads";

export const startWorker = (options: WorkerOptions): Worker =>
  new Worker(new URL("./main.ts", import.meta.url), options);
