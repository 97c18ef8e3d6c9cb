/** RFC 3986, appendix B, for a URI without a fragment. */
const PARTS = /^([^:/?]+:)?(\/\/[^/?]*)?([^?]*)(\?.*)?$/s;

/** Resolves a reference without a fragment (RFC 3986, section 5.2). The result only names a part of a schema, and is never fetched. */
export function resolveUri(base: string, reference: string): string {
  if (reference === '') return base;
  const [, baseScheme = '', baseHost = '', basePath = ''] = PARTS.exec(base) ?? [];
  const [, scheme = '', host = '', path = '', query = ''] = PARTS.exec(reference) ?? [];
  const origin = scheme === '' ? baseScheme + (host || baseHost) : scheme + host;
  const isRelative = scheme === '' && host === '' && !path.startsWith('/');
  const directory = basePath.slice(0, basePath.lastIndexOf('/') + 1) || (baseHost && '/');
  const segments: string[] = [];
  for (const segment of (isRelative ? (path === '' ? basePath : directory + path) : path).split('/')) {
    if (segment === '..' && segments.length > 1) segments.pop();
    else if (segment !== '.' && segment !== '..') segments.push(segment);
  }
  return origin + segments.join('/') + query;
}
