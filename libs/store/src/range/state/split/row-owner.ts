import { compareBytes, isWithin, type KeyInterval } from '@holdfast/io';
import type { TouchedKey } from '@holdfast/wire';
import { dataKey } from '../../../base/tree-keys.ts';

/** Whether the record of a write with these keys belongs to a range. A record without keys belongs to every range. */
export function isRecordWithin(range: KeyInterval, keys: readonly TouchedKey[]): boolean {
  return (
    keys.length === 0 ||
    keys.some(({ keyspace, key, endKey }) => {
      const first = dataKey(keyspace, key);
      if (isWithin(range, first)) return true;
      // Only deletions of ranges have an end.
      return (
        endKey.length > 0 && compareBytes(first, range.end) < 0 && isWithin(range, dataKey(keyspace, endKey))
      );
    })
  );
}
