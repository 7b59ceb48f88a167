// Resolves the name of a host that is about to be dialled.

import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";

const isLoopback = ({ address }: LookupAddress): boolean =>
  address === "::1" || address.startsWith("127.");

/**
 * The `lookup` of every outgoing connection. Node's own passes the hint ADDRCONFIG, which drops an address family
 * that only the loopback interface has. On a host with only IPv6, `localhost` would then not lead to 127.0.0.1.
 */
export const dialLookup: LookupFunction = (name, options, callback) => {
  const { lookup } = process.getBuiltinModule("node:dns");
  lookup(name, { ...options, hints: 0, all: true }, (error, all) => {
    if (error !== null) return callback(error, []);
    const [{ address, family }] = all as [LookupAddress];
    // A remote host with both families needs the hint: Node would give up a slow address for one without a route.
    if (all.some((it) => it.family !== family) && !all.some(isLoopback))
      lookup(name, options, callback);
    else if (options.all === true) callback(null, all);
    else callback(null, address, family);
  });
};
