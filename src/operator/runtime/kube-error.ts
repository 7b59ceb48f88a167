/** Errors of the Kubernetes API, and tests for the common ones. */

/** A refusal by the API server, or no answer at all (`status` 0). */
export class KubeError extends Error {
  override readonly name = "KubeError";
  /** HTTP status; 0 when the request did not get through. */
  readonly status: number;
  /** Kubernetes' machine-readable reason, e.g. "Conflict", "Expired"; may be empty. */
  readonly reason: string;

  constructor(status: number, reason: string, message: string, cause?: unknown) {
    super(message, { cause });
    this.status = status;
    this.reason = reason;
  }
}

export const isNotFound = (error: unknown): boolean =>
  error instanceof KubeError && error.status === 404;

/** Turns a 404 into undefined. Other errors are rethrown. */
export async function orUndefined<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}

/** The object exists already, or was changed since it was read. */
export const isConflict = (error: unknown): boolean =>
  error instanceof KubeError && error.status === 409;

/** The resourceVersion is too old, so the caller must list again. */
export const isExpired = (error: unknown): boolean =>
  error instanceof KubeError && (error.status === 410 || error.reason === "Expired");

/** The namespace is being deleted, so it accepts no new object. */
export const isNamespaceEnding = (error: unknown): boolean =>
  error instanceof KubeError && error.status === 403 && /being terminated/.test(error.message);

/** The paths of the fields for which a strict write was refused. Empty for any other error. */
export const unknownFields = (error: unknown): string[] =>
  error instanceof KubeError && error.message.includes("strict decoding error")
    ? Array.from(error.message.matchAll(/unknown field "([^"]+)"/g), ([, path = ""]) => path)
    : [];
