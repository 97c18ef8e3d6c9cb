const JSON_TYPE = 'application/json';

/** The content type of a value that an adapter has serialized itself. It is returned parsed, and not as text. */
export const OBJECT_TYPE = `${JSON_TYPE}; shape=object`;

/** The content type of serialized text, so that JSON is JSON over HTTP and for queries. Undefined: plain text. */
export function textType(text: string): string | undefined {
  if (!text.startsWith('{') && !text.startsWith('[')) return undefined;
  try {
    JSON.parse(text);
    return JSON_TYPE;
  } catch {
    return undefined;
  }
}
