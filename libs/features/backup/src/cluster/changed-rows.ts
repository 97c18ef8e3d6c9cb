import { compareBytes, equalBytes } from '@holdfast/io';
import { STORED_ROWS_BYTES_TARGET, StoredRowsBuilder } from '@holdfast/wire';
import { VersionStream } from '../format/row-stream.ts';
import type { ExportedBlock } from './exported-block.ts';

/**
 * The increment of a leaderless keyspace: the rows that differ from those of the base, and a deletion for each key that is gone.
 * Replicas cannot list this themselves, because they forget a deletion as soon as all of them have it.
 *
 * @param listed the rows of the keyspace from `from` on
 * @param base all its rows in the previous backup
 * @param revision for the deletions
 */
export async function* changedRows(
  listed: AsyncIterable<ExportedBlock>,
  base: AsyncIterator<Uint8Array>,
  from: Uint8Array | undefined,
  revision: number,
): AsyncGenerator<ExportedBlock> {
  const [now, before] = [new VersionStream(rowsIn(listed)), new VersionStream(base)];
  const changes = new StoredRowsBuilder();
  try {
    await now.next();
    await before.next();
    if (from !== undefined) await before.seek(from);
    while (!now.isOver || !before.isOver) {
      const order = now.isOver ? 1 : before.isOver ? -1 : compareBytes(now.row.key, before.row.key);
      const { row } = order > 0 ? before : now;
      if (changes.byteLength >= STORED_ROWS_BYTES_TARGET) {
        yield { rows: changes.bytes.slice(), count: changes.count, next: { key: row.key.slice(), below: 0 } };
        changes.reset();
      }
      if (order > 0) changes.add(row.key, undefined, revision);
      else if (order < 0 || !equalBytes(row.value, before.row.value))
        changes.add(row.key, row.value, row.revision);
      if (order <= 0) await now.next();
      if (order >= 0) await before.next();
    }
    yield { rows: changes.bytes, count: changes.count, next: undefined };
  } finally {
    now.close();
    before.close();
  }
}

/** The stored rows of exported blocks. */
export async function* rowsIn(blocks: AsyncIterable<ExportedBlock>): AsyncGenerator<Uint8Array> {
  for await (const { rows } of blocks) yield rows;
}
