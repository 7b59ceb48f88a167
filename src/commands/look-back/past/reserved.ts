// Why a command leaves out the keys of v2's data.

export const reservedReason =
  "Keys that begin with sixteen 0xff bytes are reserved for the v2 API.";
