/** Whether the type is `application/json` or ends in `+json` (RFC 6839), with or without parameters. */
export function isJsonType(contentType: string): boolean {
  if (contentType === 'application/json') return true;
  if (!/json/i.test(contentType)) return false;
  const [type] = contentType.toLowerCase().split(';', 1);
  return /^application\/json\s*$|\+json\s*$/.test(type);
}
