/** Listings and range deletions as a plain HTTP client pages through them: with the gateway's own cursors. */
import { HoldfastError } from '@holdfast/client';
import type { Paging, RequestFor } from '../request.ts';
import type { Interval, Value } from '../schema.ts';
import { requireOneRevision } from './reads.ts';
import type { PlainHttp, Session } from './session.ts';

interface ListingPage {
  readonly rows?: readonly {
    readonly key: string;
    readonly revision: number;
    readonly content_type?: string;
    readonly value?: Value;
    readonly expires_at?: string;
  }[];
  readonly count: number;
  readonly revision?: number;
  readonly cursor?: string;
}

type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** The target of a request for an interval. A parameter that is true has no value, and one that is false is left out. */
function toTarget({ keyspace, prefix, start, end }: Interval, parameters: Parameters): string {
  const bounds = {
    prefix: start === undefined && end === undefined ? (prefix ?? '') : undefined,
    start,
    end,
  };
  const query = Object.entries<Parameters[string]>({ ...bounds, ...parameters }).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? name : `${name}=${encodeURIComponent(value)}`;
  });
  return `/v1/keyspaces/${keyspace}/keys?${query.join('&')}`;
}

export async function listWithCursor(
  session: Session,
  http: PlainHttp,
  { operation, listing, freshness }: RequestFor<'scan'>,
  { pageSize, pauseMs }: Paging,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { consistency, maxStalenessMs, minRevision, revision } = freshness;
  const parameters = {
    limit: pageSize,
    reverse: listing.reverse,
    keys_only: listing.keysOnly,
    count_only: operation === 'count',
    consistency,
    max_staleness: maxStalenessMs === undefined ? undefined : `${maxStalenessMs}ms`,
    revision,
  };
  const headers: Record<string, string> =
    minRevision === undefined ? {} : { 'holdfast-min-revision': String(minRevision) };
  const pages: ListingPage[] = [];
  do {
    if (pages.length > 0) await session.clock.sleep(pauseMs);
    const target = toTarget(listing, { ...parameters, cursor: pages.at(-1)?.cursor });
    const page = await session.attempt(http('GET', target, headers));
    if (page instanceof HoldfastError) return;
    pages.push(page as ListingPage);
  } while (pages.at(-1)?.cursor !== undefined);
  const rows = pages
    .flatMap((page) => page.rows ?? [])
    .map(({ content_type: contentType, expires_at: expiry, ...row }) =>
      listing.keysOnly === true ? row : { ...row, contentType, expires: expiry !== undefined },
    );
  session.record(operation, startMs, {
    type: 'read',
    read: { kind: operation, ...listing, limit: undefined },
    freshness,
    revision: pages[0].revision,
    answer: operation === 'count' ? pages.reduce((sum, { count }) => sum + count, 0) : rows,
  });
  requireOneRevision(listing, pages);
}

/** Deletes the whole interval, `limit` keys with each request. */
export async function deleteWithCursor(
  session: Session,
  http: PlainHttp,
  { operation, interval, limit }: RequestFor<'range deletion'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  let deleted = 0;
  let cursor: string | undefined;
  let isUnknown = false;
  do {
    const answer = await session.attempt(http('DELETE', toTarget(interval, { limit, cursor }), {}));
    isUnknown = answer instanceof HoldfastError;
    const page = (isUnknown ? { deleted: 0 } : answer) as {
      readonly deleted: number;
      readonly cursor?: string;
    };
    deleted += page.deleted;
    ({ cursor } = page);
  } while (cursor !== undefined);
  session.record(operation, startMs, {
    type: 'bulk',
    mutation: interval,
    changedMin: deleted,
    changedMax: isUnknown ? Number.MAX_SAFE_INTEGER : deleted,
    isComplete: !isUnknown,
    isUnknown,
  });
}
