const MEDIA_TYPE = /^[\w!#$%&'*+.^`|~-]+\/[\w!#$%&'*+.^`|~-]+(?:[\t ]*;[\t\x20-\x7e\x80-\xff]*)?(?<![\t ])$/;

/**
 * Whether a `Content-Type` field can have exactly this value (RFC 9110, section 8.3.1). The syntax of parameters is not checked.
 * @param text one character for each byte
 */
export function isMediaType(text: string): boolean {
  return MEDIA_TYPE.test(text);
}
