/** Authentication on one member: auth entries, tokens, passwords and identifying callers. */
export { type AuthApplied, AuthMachine } from "./apply.ts";
export { Authority, type ClientCredentials } from "./authority.ts";
export { type Login, Passwords } from "./passwords.ts";
export { permissionToProto } from "./rows.ts";
export { createTokens } from "./token-options.ts";
export { defaultTokenTtlMs, noTokens, RememberedTokens, type Tokens } from "./tokens.ts";
