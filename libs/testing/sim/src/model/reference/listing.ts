import { type Interval, keysIn } from '../schema.ts';
import type { Row, Snapshot } from './versioned-map.ts';

export interface Listing extends Interval {
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly limit?: number | undefined;
}

export interface KeyedRow extends Row {
  readonly key: string;
}

/** The rows of a listing, in its order. */
export function list(snapshot: Snapshot, listing: Listing): readonly KeyedRow[] {
  const rows = keysIn(listing).flatMap((address) => {
    const row = snapshot(address);
    return row === undefined ? [] : [{ key: address.key, ...row }];
  });
  return (listing.reverse === true ? rows.reverse() : rows).slice(0, listing.limit);
}
