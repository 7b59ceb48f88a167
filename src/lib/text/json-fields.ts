/** The fields of a JSON object. Text that is no JSON has none. */
export function jsonFields(text: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    return {};
  }
}
