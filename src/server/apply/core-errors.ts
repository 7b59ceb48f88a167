/** Converts the error codes of the store and the lessor into the errors that clients get. */
import type { LeaseErrorCode } from "../../core/lease/index.ts";
import type { MvccErrorCode } from "../../core/mvcc/index.ts";
import { EtcdError, type EtcdErrorCode } from "../../proto/index.ts";

const codes: Record<MvccErrorCode | LeaseErrorCode, EtcdErrorCode> = {
  ErrEmptyKey: "EmptyKey",
  ErrKeyNotFound: "KeyNotFound",
  ErrValueProvided: "ValueProvided",
  ErrLeaseProvided: "LeaseProvided",
  ErrTooManyOps: "TooManyOps",
  ErrDuplicateKey: "DuplicateKey",
  ErrInvalidSortOption: "InvalidSortOption",
  ErrCompacted: "Compacted",
  ErrFutureRev: "FutureRev",
  ErrNoSpace: "NoSpace",
  ErrLeaseNotFound: "LeaseNotFound",
  ErrLeaseExist: "LeaseExist",
  ErrLeaseTTLTooLarge: "LeaseTTLTooLarge",
  ErrNotPrimary: "NotLeader",
};

export const etcdError = (code: keyof typeof codes): EtcdError => new EtcdError(codes[code]);
