/**
 * Signs and verifies JSON Web Tokens as etcd does: one method, one key, and the claims username,
 * revision and exp. Source: RFC 7515, 7518, 7519, 8037; etcd server/auth/jwt.go, options.go.
 *
 * `jose` is not used, because all its calls are asynchronous. A token is checked in the turn in which
 * its request arrives, and signed while the login's log entry is applied.
 */
import {
  constants,
  createHmac,
  type KeyObject,
  sign as signWith,
  timingSafeEqual,
  verify as verifyWith,
} from "node:crypto";
import type { AuthInfo } from "../../core/auth/index.ts";
import { EtcdError } from "../../proto/index.ts";
import type { TokenGrant, Tokens } from "./tokens.ts";

/** RFC 7518 3.1 and RFC 8037 3.1: the methods that etcd takes. */
export const signMethods = {
  HS256: { kind: "hmac", hash: "sha256" },
  HS384: { kind: "hmac", hash: "sha384" },
  HS512: { kind: "hmac", hash: "sha512" },
  RS256: { kind: "rsa", hash: "sha256" },
  RS384: { kind: "rsa", hash: "sha384" },
  RS512: { kind: "rsa", hash: "sha512" },
  PS256: { kind: "pss", hash: "sha256" },
  PS384: { kind: "pss", hash: "sha384" },
  PS512: { kind: "pss", hash: "sha512" },
  ES256: { kind: "ec", hash: "sha256", curve: "prime256v1" },
  ES384: { kind: "ec", hash: "sha384", curve: "secp384r1" },
  ES512: { kind: "ec", hash: "sha512", curve: "secp521r1" },
  EdDSA: { kind: "ed", hash: undefined },
} as const;

export type SignMethod = keyof typeof signMethods;

/** A shared secret or a key pair. Without the private key, tokens can only be verified. */
export type JwtKey =
  | { readonly secret: Uint8Array }
  | { readonly publicKey: KeyObject; readonly privateKey: KeyObject | undefined };

interface JwtOptions {
  readonly prefix?: () => string;
  readonly method: SignMethod;
  readonly key: JwtKey;
  readonly ttlMs: number;
  /** Wall-clock time in Unix seconds. */
  readonly unixSeconds: () => number;
}

/** The claims of a verified token, and its period of validity. */
interface Verified {
  readonly info: AuthInfo;
  /** Unix seconds. */
  readonly from: number;
  readonly until: number;
}

/** Verified tokens are cached, because checking a signature costs more than a whole request. */
const rememberedMax = 1000;
/** Longer tokens are rejected. */
const tokenLengthMax = 16 * 1024;

export class JsonWebTokens implements Tokens {
  readonly #options: JwtOptions;
  /** The oldest token is evicted first. */
  readonly #verified = new Map<string, Verified>();

  constructor(options: JwtOptions) {
    this.#options = options;
  }

  info(token: string): AuthInfo | undefined {
    let verified = this.#verified.get(token);
    if (verified === undefined) {
      if (token.length > tokenLengthMax) return undefined;
      verified = this.#verify(token);
      if (verified === undefined) return undefined;
      if (this.#verified.size >= rememberedMax) {
        for (const oldest of this.#verified.keys()) {
          this.#verified.delete(oldest);
          break;
        }
      }
      this.#verified.set(token, verified);
    }
    const now = this.#options.unixSeconds();
    if (now >= verified.from && now < verified.until) return verified.info;
    this.#verified.delete(token);
    return undefined;
  }

  pendingIndex(): undefined {
    return undefined;
  }

  /** A JWT needs none. But a peer with simple tokens makes one for every login, which must be secret. */
  prefix(): string {
    return this.#options.prefix?.() ?? "";
  }

  /** Signs a token only on the member where the client waits for it. */
  assign({ username, revision, waited }: TokenGrant): string | EtcdError {
    const { method, key, ttlMs } = this.#options;
    if (!("secret" in key) && key.privateKey === undefined) return new EtcdError("VerifyOnly");
    if (!waited) return "";
    const exp = Math.floor(this.#options.unixSeconds() + ttlMs / 1000);
    const head = encode({ alg: method, typ: "JWT" });
    const body = encode({ exp, revision, username });
    const signed = `${head}.${body}`;
    return `${signed}.${sign(method, key, Buffer.from(signed)).toString("base64url")}`;
  }

  /** A JWT cannot be revoked, as in etcd. Permission checks reject an outdated auth revision. */
  forgetAll(): void {}
  forgetUser(): void {}
  sweep(): void {}

  #verify(token: string): Verified | undefined {
    const parts = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(token);
    if (parts === null) return undefined;
    const [, head, body, signature] = parts as unknown as [string, string, string, string];
    const { method, key } = this.#options;
    if (decode(head)?.["alg"] !== method) return undefined;
    const signed = Buffer.from(`${head}.${body}`);
    if (!isSignature(method, key, signed, Buffer.from(signature, "base64url"))) return undefined;
    const claims = decode(body);
    const { username, revision } = claims ?? {};
    if (claims === undefined || typeof username !== "string" || typeof revision !== "number") {
      return undefined;
    }
    const from = seconds(claims, "nbf", Number.NEGATIVE_INFINITY);
    const until = seconds(claims, "exp", Number.POSITIVE_INFINITY);
    if (from === undefined || until === undefined) return undefined;
    // Go truncates fractions. No issued token has a negative revision.
    const counted = Math.trunc(Math.max(0, Math.min(revision, Number.MAX_SAFE_INTEGER)));
    // Go reads half a surrogate pair as U+FFFD. Here it would stand for a byte.
    return { info: { username: username.toWellFormed(), revision: counted }, from, until };
  }
}

/** Reads a time claim. Returns `absent` if it is missing, and undefined if it is not a number. */
function seconds(
  claims: Record<string, unknown>,
  name: string,
  absent: number,
): number | undefined {
  const value = claims[name];
  if (value === undefined) return absent;
  return typeof value === "number" ? value : undefined;
}

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");

/** Decodes a JSON object from base64url. Returns undefined for anything else. */
function decode(part: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString());
    const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
    return isObject ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function sign(method: SignMethod, key: JwtKey, data: Uint8Array): Buffer {
  const { hash } = signMethods[method];
  if ("secret" in key)
    return createHmac(hash as string, key.secret)
      .update(data)
      .digest();
  return signWith(hash, data, { key: key.privateKey as KeyObject, ...schemeOf(method, true) });
}

function isSignature(
  method: SignMethod,
  key: JwtKey,
  data: Uint8Array,
  signature: Uint8Array,
): boolean {
  const { hash } = signMethods[method];
  if ("secret" in key) {
    const expected = sign(method, key, data);
    return expected.byteLength === signature.byteLength && timingSafeEqual(expected, signature);
  }
  return verifyWith(hash, data, { key: key.publicKey, ...schemeOf(method, false) }, signature);
}

function schemeOf(method: SignMethod, signing: boolean) {
  const { kind } = signMethods[method];
  if (kind === "ec") return { dsaEncoding: "ieee-p1363" } as const;
  if (kind !== "pss") return {};
  const { RSA_PKCS1_PSS_PADDING, RSA_PSS_SALTLEN_AUTO, RSA_PSS_SALTLEN_DIGEST } = constants;
  return {
    padding: RSA_PKCS1_PSS_PADDING,
    saltLength: signing ? RSA_PSS_SALTLEN_DIGEST : RSA_PSS_SALTLEN_AUTO,
  };
}
