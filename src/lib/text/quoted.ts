// Quotes text of users for messages.

/** Quotes the text, and escapes what a terminal would act on. */
export const quoted = (text: string): string =>
  JSON.stringify(text).replace(/\p{C}/gu, (c) => `\\u{${c.codePointAt(0)?.toString(16)}}`);
