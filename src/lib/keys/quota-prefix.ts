// Which prefixes can have a quota. Members and commands check alike.

const bytesMax = 256;
const slash = 0x2f;

/** Completes "the prefix …". Undefined for a good one. */
export function quotaPrefixProblem(prefix: Uint8Array, eachChild: boolean): string | undefined {
  if (prefix.length === 0 || prefix.length > bytesMax) return `must have 1 to ${bytesMax} bytes`;
  if (prefix[0] === 0xff) return "must not begin with the byte 0xff, as Quoin's own keys do";
  return eachChild && prefix.at(-1) !== slash ? 'must end with "/" to have children' : undefined;
}
