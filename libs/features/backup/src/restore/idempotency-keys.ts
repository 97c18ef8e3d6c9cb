import type { AbortSignalLike } from '@holdfast/client';
import { equalBytes } from '@holdfast/io';
import {
  FINGERPRINT_BYTES,
  JOINED_RECORDS_TYPE,
  readJoinedRecords,
  readTouchedKeys,
  StoredRowsReader,
} from '@holdfast/wire';
import { exported, type RecordSection } from '../cluster/exported.ts';
import { RetentionHold } from '../cluster/retention-hold.ts';
import { uniqueName } from '../cluster/restored-rows.ts';
import { isGone } from '../cluster/retry.ts';
import { listRecordSections } from '../cluster/sections.ts';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';

/**
 * Whether the replacement of a strong keyspace would forget an idempotency key. Those that a client library creates for one call do not
 * count, because its retries notice a replacement.
 */
export async function hasIdempotencyKeys(
  world: BackupWorld,
  keyspace: number,
  signal: AbortSignalLike | undefined,
): Promise<boolean> {
  const listSections = (): readonly RecordSection[] => {
    const ids = world.client.cluster
      .ranges()
      .filter(
        ({ start }, at, all) =>
          start.keyspace <= keyspace && (all.at(at + 1)?.start.keyspace ?? keyspace) >= keyspace,
      )
      .map(({ id }) => id);
    return listRecordSections(world).filter(({ range }) => ids.includes(range));
  };
  const { hold } = await RetentionHold.take(world, uniqueName(world), 0, signal);
  try {
    // A split or a merge moves records to other ranges.
    for (let before = ''; before !== JSON.stringify(listSections());) {
      const sections = listSections();
      before = JSON.stringify(sections);
      const versions = { after: 0, revision: await hold.latest(signal) };
      for (const section of sections)
        try {
          for await (const { rows } of exported(world, section, versions, undefined, signal))
            if (hasRecordWithin(rows, keyspace)) return true;
        } catch (error) {
          if (!isGone(world.client, section.range)) throw error;
        }
    }
    return false;
  } finally {
    await hold.release();
  }
}

/** A record that also has a key in another keyspace stays. */
function hasRecordWithin(rows: Uint8Array, keyspace: number): boolean {
  for (const row = new StoredRowsReader(rows); row.next();) {
    const { contentType, value } = readStoredValue(row.value);
    for (const record of equalBytes(contentType, JOINED_RECORDS_TYPE)
      ? readJoinedRecords(value)
      : [row.value]) {
      const keys = readTouchedKeys(readStoredValue(record).value.subarray(FINGERPRINT_BYTES));
      if (keys.length > 0 && keys.every((key) => key.keyspace === keyspace)) return true;
    }
  }
  return false;
}
