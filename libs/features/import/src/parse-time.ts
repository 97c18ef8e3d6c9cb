/** RFC 3339, and the six-digit years of `toISOString`. */
const TIME = /^((?:\d{4}|\+\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;

/** Milliseconds since 1970, or NaN. `Date.parse` alone guesses at other formats, and turns February 31 into March 3. */
export function parseTime(text: unknown): number {
  const match = typeof text === 'string' ? TIME.exec(text) : null;
  if (match === null) return Number.NaN;
  const [whole, local = ''] = match;
  const date = new Date(`${local}Z`);
  return !Number.isNaN(date.getTime()) && date.toISOString().startsWith(local)
    ? Date.parse(whole)
    : Number.NaN;
}
