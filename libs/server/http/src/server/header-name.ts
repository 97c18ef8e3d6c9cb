/** Cached names. An application uses a few dozen. */
const KNOWN_MAX = 256;

/** Names that RFC 9110 and the API document spell differently from the rule below. */
const known = new Map([
  ['etag', 'ETag'],
  ['www-authenticate', 'WWW-Authenticate'],
  ['ratelimit', 'RateLimit'],
  ['ratelimit-policy', 'RateLimit-Policy'],
]);

/**
 * The documented spelling of a header field: `holdfast-revision` becomes `Holdfast-Revision`. Names are not
 * case-sensitive (RFC 9110, section 5.1), but generated clients use the spelling of the API document.
 */
export function headerName(name: string): string {
  const found = known.get(name);
  if (found !== undefined) return found;
  const spelled = name.replaceAll(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
  if (known.size < KNOWN_MAX) known.set(name, spelled);
  return spelled;
}
