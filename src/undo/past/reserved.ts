// The keys under which Quoin stores v2's data. etcd shows them as ordinary keys.

import { v2Prefix } from "../../core/v2store/index.ts";
import { compareBytes } from "../../lib/bytes.ts";

export const isReserved = (key: Uint8Array): boolean => compareBytes(key, v2Prefix) >= 0;

export const reservedReason =
  "Keys that begin with sixteen 0xff bytes are reserved for the v2 API.";
