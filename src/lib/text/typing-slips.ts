// Recognises what env files, missing shells and other locales leave in a typed value.

/**
 * A slip is a sign that a value was garbled on its way here, such as quotes that no shell has removed.
 * The first match counts. No cause quotes the value, which may be secret.
 */
const slips: readonly (readonly [RegExp, string])[] = [
  [/\r/, "has a carriage return, as from a file with the line ends of Windows"],
  [/[\p{Cs}\ufffd]/u, "has bytes that are not UTF-8"],
  [/[\p{Cc}\ufeff\u200b\u202a-\u202e]/u, "has a line break or an invisible character"],
  [/\s#(\s|$)/, "has a comment, which an env file takes only on a line of its own"],
  [/^\s|\s$/, "begins or ends with a blank"],
  [/^["'‘’‚“”„«»]|["“”]$|\/'[^/]*'(\/|$)/, "has quotes that no shell has removed"],
  [/^~[\w.-]*(\/|$)/, "begins with a ~ that no shell has expanded"],
  [
    /\$[A-Za-z_{(]|`.+`|%(?![\dA-Fa-f]{2})\w{3,}%|\{\{.+\}\}/,
    "has a variable or a command that nothing has expanded",
  ],
  [/\\/, "has a backslash, as from an escape or a path of Windows"],
  [/^[–—−]/, "begins with a typographic dash, where a flag has --"],
];

/** Completes "the value …". Undefined if the text looks as it was meant. */
export const slipIn = (text: string): string | undefined =>
  slips.find(([pattern]) => pattern.test(text))?.[1];

/** A storage's URL is not decoded, as with the clouds' own tools. */
export const slipInUrl = (text: string): string | undefined =>
  slipIn(text) ??
  (/%[\dA-F]{2}/i.test(text) ? "has an escape such as %20, which is not decoded" : undefined);

/** For a size or a duration such as `1.095d`, which is 1095 days in some locales. */
export const slipInNumber = (text: string): string | undefined =>
  /(?<![\d.])[1-9]\d{0,2}\.\d{3}(?!\d)/.test(text)
    ? "has a point that may group thousands (leave it out, or give a fraction a fourth decimal)"
    : undefined;

/** A larger number before `m` is unlikely to count months. */
const monthsMax = 24;

/** For an age such as `6m`, which is six minutes and may be meant as six months. */
export function slipInAge(text: string): string | undefined {
  const count = Number(/^([\d.]+)m$/.exec(text)?.[1]);
  if (!(count >= 1 && count <= monthsMax)) return undefined;
  return `has ${text}, in which m means minutes. Write ${Math.ceil(count * 31)}d for months, or ${text}0s for minutes`;
}
