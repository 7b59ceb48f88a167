// Users, roles, permissions and simple tokens. See src/core/auth/DESIGN.md.

export { isValidRange } from "./key-set.ts";
export { hasEscapedByte, meantName, shownName, sortedNames } from "./names.ts";
export { type LeaseKeys, RequestChecks } from "./requests.ts";
export { SimpleTokens } from "./simple-tokens.ts";
export { nameBytes, permissionBytes } from "./sizes.ts";
export { AuthStore, root, updatedBy } from "./store.ts";
export type {
  AuthInfo,
  AuthResult,
  AuthRows,
  Permission,
  Role,
  User,
} from "./types.ts";
