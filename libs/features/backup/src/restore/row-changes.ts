import type { AbortSignalLike } from '@holdfast/client';
import { compareBytes, copyBytes, EMPTY_BYTES, equalBytes, type KeyspaceId, prefixEnd } from '@holdfast/io';
import { rowsIn } from '../cluster/changed-rows.ts';
import { exported } from '../cluster/exported.ts';
import { VersionStream } from '../format/row-stream.ts';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, hasExpired, selectedRows } from './backed-up-rows.ts';

/** A key whose stored value is not that of the backup. Undefined stands for no row. */
export interface RowChange {
  readonly key: Uint8Array;
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
}

/**
 * What a restore has to change under its prefix, in the order of the keys.
 *
 * @param target a strong keyspace, and the revision at which it is compared
 * @param removes whether rows that the backup lacks are changes too
 */
export async function* listRowChanges(
  world: BackupWorld,
  selection: BackedUpRows,
  target: { readonly keyspace: KeyspaceId; readonly revision: number },
  removes: boolean,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<RowChange> {
  const { prefix, nowMs } = selection;
  const section = { keyspace: target.keyspace, start: prefix, end: prefixEnd(prefix) ?? EMPTY_BYTES };
  const versions = { after: 0, revision: target.revision };
  const present = new VersionStream(rowsIn(exported(world, section, versions, undefined, signal)));
  const saved = new VersionStream(selectedRows(world, selection, signal));
  try {
    await present.next();
    await saved.next();
    while (!saved.isOver || (removes && !present.isOver)) {
      const order = saved.isOver ? 1 : present.isOver ? -1 : compareBytes(saved.row.key, present.row.key);
      const isLive = order >= 0 && present.row.isValue && !hasExpired(present.row.value, nowMs);
      const before = isLive ? present.row.value : undefined;
      const after = order <= 0 ? saved.row.value : undefined;
      if (after === undefined ? removes && isLive : before === undefined || !isSameValue(before, after)) {
        const { key } = order <= 0 ? saved.row : present.row;
        yield { key: copyBytes(key), before: before && copyBytes(before), after: after && copyBytes(after) };
      }
      if (order <= 0) await saved.next();
      if (order >= 0) await present.next();
    }
  } finally {
    present.close();
    saved.close();
  }
}

/** Whether two stored values have the same kind of lifetime, expiry, type and bytes. */
export function isSameValue(a: Uint8Array, b: Uint8Array): boolean {
  const [first, second] = [readStoredValue(a), readStoredValue(b)];
  return (
    a[0] === b[0] &&
    first.expiresAtMs === second.expiresAtMs &&
    equalBytes(first.contentType, second.contentType) &&
    equalBytes(first.value, second.value)
  );
}
