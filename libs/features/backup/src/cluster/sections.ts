import { decodeKeyspaceRecord, KEYSPACE_RECORDS, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { copyBytes, EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import { OpKind, StoredRowsReader } from '@holdfast/wire';
import { readStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import { exported, type RecordSection, type Section, type Versions } from './exported.ts';
import type { RowSection } from './exported-block.ts';
import { middleKey } from './middle-key.ts';
import { execute } from './retry.ts';

const DEFAULT_KEYSPACE_ID = 1;
/** With more ranges than this, sections are read concurrently anyway. */
const DIVIDED_RANGES_MAX = 16;
/** A range with fewer keys is one section. */
const DIVIDED_KEYS_MIN = 10_000;

/**
 * All sections of a backup in the order of its parts: the keyspaces that existed between the two revisions, except
 * the copies of drills, divided at
 * the bounds of their ranges, and the records of idempotency keys of each range.
 */
export async function listSections(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  versions: Versions,
  signal: AbortSignalLike | undefined,
): Promise<readonly Section[]> {
  const { client } = world;
  const ids = new Set([SYSTEM_KEYSPACE_ID, DEFAULT_KEYSPACE_ID]);
  const records = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, ...KEYSPACE_RECORDS };
  const { after, revision } = versions;
  const leaderless: RowSection[] = [];
  const states = after === 0 ? [versions] : [versions, { after: 0, revision }];
  for (const state of states) {
    for await (const { rows } of exported(world, records, state, undefined, signal)) {
      for (const reader = new StoredRowsReader(rows); reader.next();) {
        const record = reader.isValue ? decodeKeyspaceRecord(readStoredValue(reader.value).value) : undefined;
        if (record === undefined || record.staging === 'drill') continue;
        if (record.replication === 'raft') ids.add(record.id);
        else if (state.after === 0 && record.state === 'active') leaderless.push(wholeSection(record.id));
      }
    }
  }
  const strong = [...ids]
    .sort((a, b) => a - b)
    .flatMap((id): readonly RowSection[] => {
      const keyspace = id as KeyspaceId;
      const parts = client.parts(keyspace) ?? [{ start: EMPTY_BYTES, end: EMPTY_BYTES }];
      return parts.map(({ start, end }) => ({ keyspace, start: copyBytes(start), end: copyBytes(end) }));
    });
  const rows = [...strong, ...leaderless];
  // An increment is mostly small.
  if (after > 0 || rows.length > DIVIDED_RANGES_MAX) return [...rows, ...listRecordSections(world)];
  const divided = await Promise.all(
    // A keyspace that was deleted since is read as a whole.
    strong.map((section) => splitInHalves(world, section, signal).catch(() => [section])),
  );
  return [...divided.flat(), ...leaderless, ...listRecordSections(world)];
}

function wholeSection(keyspace: number): RowSection {
  return { keyspace: keyspace as KeyspaceId, start: EMPTY_BYTES, end: EMPTY_BYTES, isLeaderless: true };
}

/** Two sections of one large range, because each page is requested when the one before it is there. */
async function splitInHalves(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  section: RowSection,
  signal: AbortSignalLike | undefined,
): Promise<readonly RowSection[]> {
  const { keyspace, start: key, end: endKey } = section;
  const scan = { kind: OpKind.scan, keyspace, key, endKey };
  const keys = await execute(world, { ...scan, countOnly: true, limit: DIVIDED_KEYS_MIN }, signal);
  if (keys.count < DIVIDED_KEYS_MIN) return [section];
  const ends = await Promise.all(
    [false, true].map(async (reverse) => {
      const page = await execute(world, { ...scan, keysOnly: true, limit: 1, reverse }, signal);
      const row = page.rows();
      return page.rowCount > 0 && row.next() ? copyBytes(row.key) : undefined;
    }),
  );
  const [first, last] = ends;
  const middle = first === undefined || last === undefined ? undefined : middleKey(first, last);
  if (middle === undefined) return [section];
  return [
    { ...section, end: middle },
    { ...section, start: middle },
  ];
}

/** The records of idempotency keys of each range in the map of the client. */
export function listRecordSections({ client }: Pick<BackupWorld, 'client'>): readonly RecordSection[] {
  return client.topology?.ranges.map(({ rangeId: range, generation }) => ({ range, generation })) ?? [];
}
