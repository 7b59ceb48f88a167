// How the commands describe a version and a state.

import type { KeyVersion, StateOrigin } from "../look-back/past/types.ts";
import { bytesField } from "./text.ts";

/** A version in JSON, without its key. */
export const versionRecord = (kv: KeyVersion, hasValue: boolean): object => ({
  revision: kv.modRevision,
  version: kv.version,
  bytes: kv.value.length,
  ...(kv.lease !== 0n && { lease: kv.lease.toString(16) }),
  ...(hasValue && bytesField("value", kv.value)),
});

export const originText = ({ name, revision, time }: StateOrigin): string =>
  `revision ${revision} of ${name}${time === undefined ? "" : ` (${time})`}`;
