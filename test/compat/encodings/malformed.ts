// Puts with a malformed unknown field. etcd 3.5 and 3.6 log them all, and 3.7 logs the last.

import { bytesField, tag } from "../edges/raw.ts";

const key = bytesField(1, Buffer.from("malformed"));
/** In 32 bits, its tag would be that of the put's value. */
const highField = bytesField(2 ** 29 + 2, Buffer.from("not the value"));

export const malformedPuts = [
  [tag(15, 3), tag(14, 4)],
  [tag(15, 3), tag(0, 0), Buffer.of(0), tag(15, 4)],
  [tag(15, 0), Buffer.alloc(9, 0xff), Buffer.of(0x7f)],
  [highField],
  [tag(15, 3), highField, tag(15, 4)],
].map((unknown) => Buffer.concat([key, ...unknown]));
