/** Reads the rows of the bucket `authUsers`. */
import * as authpb from "./gen/authpb.ts";
import { Reader } from "./wire.ts";

/** Decodes a user's row. The names of its roles need not be UTF-8. Throws ProtoError. */
export const decodeStoredUser = (row: Uint8Array): authpb.User =>
  authpb.readUser(new Reader(row, "stored"));
