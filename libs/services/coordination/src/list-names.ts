import { copyBytes, decodeUtf8, utf8 } from '@holdfast/io';
import type { Operation, OpResult } from '@holdfast/transport';
import { hasCode, HoldfastError, OpKind } from '@holdfast/wire';
import { readName } from './rows/keys.ts';

/** The first character of the keys of each kind (docs/formats/coordination.md). */
const TAGS = { locks: 'l', elections: 'e', queues: 'q' } as const;
/** Most scans of one page, and the most rows of each. */
const SCANS_MAX = 64;
const SCAN_ROWS_MAX = 256;
/** In the key of a lock, this byte after the name marks a request; other rows only remember past requests. */
const REQUEST_MARK = 2;

/** A request for one page of {@link listNames}. */
export interface NamesRequest {
  /** The name of the internal keyspace, from `companionName`. */
  readonly companion: string;
  readonly kind: keyof typeof TAGS;
  readonly prefix: string;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
  readonly limit: number;
}

/** One page of the names of queues, locks or elections. */
export interface NamesPage {
  /** The names, in the order of their UTF-8 bytes. */
  readonly names: readonly string[];
  /** Absent on the last page. A page can have fewer names than the limit, or none, and still have one. */
  readonly next?: string;
}

/**
 * Lists the queues that have been used, or the locks or elections that are held. After each scan it seeks past the last
 * name, so that a long queue costs no more than a short one. The result is not a snapshot.
 *
 * @param execute sends a scan, with the deadline and the tenant of the request
 * @throws HoldfastError as a scan does; `HF_OVERLOADED` if all scans of a page have found only deleted rows
 */
export async function listNames(
  execute: (operation: Operation) => Promise<OpResult>,
  { companion, kind, prefix, after, limit }: NamesRequest,
): Promise<NamesPage> {
  const tag = TAGS[kind];
  // No UTF-8 text contains the byte 0xff.
  const endKey = Uint8Array.of(...utf8(tag + prefix), 0xff);
  const behind = (name: string): Uint8Array => utf8(`${tag}${name}\u0001`);
  const names: string[] = [];
  let last = after?.startsWith(prefix) === true ? after : undefined;
  let key = last === undefined ? utf8(tag + prefix) : behind(last);
  for (let scans = 0; scans < SCANS_MAX; scans++) {
    const page = await execute({
      kind: OpKind.scan,
      keyspace: companion,
      key,
      endKey,
      keysOnly: true,
      limit: SCAN_ROWS_MAX,
    }).catch((error: unknown) => {
      // The companion is created by the first use.
      if (hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) return undefined;
      throw error;
    });
    if (page === undefined) return { names };
    const before = last;
    for (const reader = page.rows(); reader.next();) {
      const bytes = readName(reader.key);
      const name = decodeUtf8(bytes) ?? '';
      if (name === last) continue;
      if (last !== undefined && names.length === limit) return { names, next: last };
      last = name;
      // Requests are the first rows of a lock.
      if (kind === 'queues' || reader.key[bytes.length + 2] === REQUEST_MARK) names.push(name);
    }
    if (page.resumeKey === undefined) return { names };
    // A page without rows has only passed deleted ones.
    key = last === before || last === undefined ? copyBytes(page.resumeKey) : behind(last);
  }
  if (last !== undefined && last !== after) return { names, next: last };
  throw new HoldfastError('HF_OVERLOADED', {
    detail: 'too many deleted rows precede the next name; use a longer prefix',
  });
}
