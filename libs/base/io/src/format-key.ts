import { base64Url } from './base64.ts';
import { decodeUtf8 } from './text.ts';

/** A key for a message or a report: its text, or `base64url:` and its encoding if it is not UTF-8. */
export function formatKey(key: Uint8Array): string {
  return decodeUtf8(key) ?? `base64url:${base64Url(key)}`;
}
