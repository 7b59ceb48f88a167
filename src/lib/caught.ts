// Reads a caught value, which TypeScript types as unknown.

export const errorOf = (caught: unknown): Error =>
  caught instanceof Error ? caught : new Error(String(caught), { cause: caught });

export const messageOf = (caught: unknown): string =>
  caught instanceof Error ? caught.message : String(caught);

/** The stack, which begins with the message. A value without a stack gives its message. */
export const stackOf = (caught: unknown): string =>
  (caught instanceof Error ? caught.stack : undefined) ?? messageOf(caught);
