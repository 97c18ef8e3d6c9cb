import { EMPTY_BYTES } from '@holdfast/io';
import { HoldfastError, keyBehind } from '@holdfast/wire';
import { Query } from '../query.ts';
import { decodeKey, readSpan, type Span } from '../listing/range-request.ts';

const WATCH_PARAMETERS: ReadonlySet<string> = new Set([
  'prefix',
  'start',
  'end',
  'key',
  'key_encoding',
  'from',
]);

export interface WatchRequest extends Span {
  /** Only changes after this revision; 0 = from now on. */
  readonly after: number;
}

/**
 * `GET /v1/keyspaces/{ks}/watch?…`. A reader that reconnects sends its position as `Last-Event-ID`, which takes
 * precedence over `from` of the first request.
 *
 * @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE.
 */
export function readWatchRequest(target: string, lastEventId: string | undefined): WatchRequest {
  const query = new Query(target, WATCH_PARAMETERS);
  const from = revisionIn(query.text('from'), 'from');
  const after = revisionIn(lastEventId === '' ? undefined : lastEventId, 'Last-Event-ID') ?? from ?? 0;
  const span = readSpan(target, query);
  const key = decodeKey(query, 'key', span.keysAsBase64);
  if (key === undefined) return { ...span, after };
  if (span.bounded) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'key cannot be combined with prefix, start or end' });
  }
  if (key.length === 0) throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key is empty' });
  return { ...span, start: key, end: keyBehind(key) ?? EMPTY_BYTES, after };
}

function revisionIn(text: string | undefined, name: string): number | undefined {
  if (text === undefined) return undefined;
  const revision = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  // A missing key has revision 0. A watch from there would have to contain the whole history.
  if (Number.isSafeInteger(revision) && revision > 0) return revision;
  throw new HoldfastError('HF_BAD_REQUEST', {
    detail: `${name} must be a revision, at least 1: use that of a listing`,
  });
}
