import { viewOf } from '@holdfast/io';
import { fromBase64 } from './base64-url.ts';

/** Bytes before the key: version, checksum of the listing, revision, id of the keyspace. After it: a checksum. */
const VERSION = 2;
const KEYSPACE_AT = 13;
const HEAD_BYTES = 17;
const TAIL_BYTES = 4;

/** Where an operation on an interval continues. */
export interface Continuation {
  readonly resumeKey: Uint8Array | undefined;
  readonly keyspaceId?: number;
}

/**
 * The key and the keyspace in which the cursor of a gateway continues. This client needs them because each page has its own
 * interval, and a page without rows has no other key. The format is defined in `listing/cursor.ts` of the gateway. Undefined
 * for other formats.
 */
export function readCursor(cursor: string): Continuation | undefined {
  const bytes = fromBase64(cursor);
  if (bytes[0] !== VERSION || bytes.length < HEAD_BYTES + TAIL_BYTES) return undefined;
  return {
    resumeKey: bytes.slice(HEAD_BYTES, -TAIL_BYTES),
    keyspaceId: viewOf(bytes).getUint32(KEYSPACE_AT),
  };
}
