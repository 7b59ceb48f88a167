// Resolves peers' names, and falls back on the last answer while the resolver is slow or fails.

import type { LookupAddress, LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";
import { dialLookup } from "../dns/index.ts";

const patienceMs = 250;
/** Members come and go, so the oldest name is forgotten beyond this. */
const namesMax = 256;

type Resolve = (name: string, options: LookupOptions) => Promise<LookupAddress[]>;

const system: Resolve = (name, options) =>
  new Promise((resolve, reject) => {
    dialLookup(name, { ...options, all: true }, (error, all) =>
      error ? reject(error) : resolve(all as LookupAddress[]),
    );
  });

/**
 * The system's resolver runs in the thread pool, which a hung disk can fill. A sick member must still reach
 * its peers, and so must one whose DNS server is down. A stale address does no harm, because each answer names
 * its cluster. Only the answer that a name does not exist ends the use of its last address.
 */
export function withKnownAddresses(resolve: Resolve = system): LookupFunction {
  const known = new Map<string, LookupAddress[]>();
  /** While a name is being resolved: its answer, or the last one once `patienceMs` have passed. */
  const running = new Map<string, Promise<LookupAddress[]>>();
  const ask = (key: string, name: string, options: LookupOptions): Promise<LookupAddress[]> => {
    const result = Promise.withResolvers<LookupAddress[]>();
    const last = known.get(key);
    const timer = last && setTimeout(result.resolve, patienceMs, last);
    const remember = (all: LookupAddress[]): void => {
      if (known.set(key, all).size > namesMax) known.delete(known.keys().next().value as string);
      result.resolve(all);
    };
    const fallBack = (error: NodeJS.ErrnoException): void => {
      if (last !== undefined && error.code !== "ENOTFOUND") remember(last);
      else result.reject(error);
    };
    resolve(name, options)
      .finally(() => {
        clearTimeout(timer);
        running.delete(key);
        known.delete(key);
      })
      .then(remember, fallBack);
    running.set(key, result.promise);
    return result.promise;
  };
  return (name, options, callback) => {
    const key = `${name} ${options.family} ${options.hints}`;
    (running.get(key) ?? ask(key, name, options)).then(
      (all) => {
        const [{ address, family }] = all as [LookupAddress];
        if (options.all === true) callback(null, all);
        else callback(null, address, family);
      },
      (error) => callback(error, []),
    );
  };
}
