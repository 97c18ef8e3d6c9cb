/** The most names that an error or a gap lists. */
const NAMED_MAX = 20;

/** Names for a message, of which the first ones are enough. */
export function formatList(names: readonly string[]): string {
  const rest = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  return names.slice(0, NAMED_MAX).join(', ') + rest;
}
