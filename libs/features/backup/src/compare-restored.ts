import type { AbortSignalLike, KeyspaceInfo } from '@holdfast/client';
import { compareBytes, EMPTY_BYTES, equalBytes, type KeyspaceId } from '@holdfast/io';
import { readJoinedRecords } from '@holdfast/wire';
import { rowsIn } from './cluster/changed-rows.ts';
import { exported } from './cluster/exported.ts';
import { RetentionHold } from './cluster/retention-hold.ts';
import { CONCURRENT_VALUES_TYPE, mergeReplicas } from './cluster/leaderless-rows.ts';
import { uniqueName } from './cluster/restored-rows.ts';
import { type Manifest, manifestName } from './format/manifest.ts';
import { VersionStream } from './format/row-stream.ts';
import { readStoredValue } from './format/stored-value.ts';
import { systemRowsAt } from './format/system-rows.ts';
import { type BackedUpRows, hasExpired, type SelectedBlock, selectedRows } from './restore/backed-up-rows.ts';
import { backedUpIndexes, buildIndexes } from './restore/restored-indexes.ts';
import { createStaging, removeStaging, copySettings, stagingName } from './restore/staging.ts';
import { writeRows } from './restore/write-rows.ts';
import type { BackupWorld, TaskOptions } from './task.ts';

/** Values that expire within this time are not compared, because the clocks of the nodes can be ahead. Milliseconds. */
const CLOCK_ERROR_MS = 5000;

export interface ComparedBackup {
  readonly problems: readonly BackupProblem[];
  /** Duration of the restore without the comparison, in milliseconds. */
  readonly restoreMs: number;
}

/**
 * A drill: restores each keyspace of a backup into a staging keyspace as a restore does, with its settings and its indexes. It
 * then compares the rows with the backup, and deletes the keyspace instead of giving it a name.
 */
export async function compareRestored(
  world: BackupWorld,
  chain: readonly Manifest[],
  { signal, onProgress, onWarning }: Pick<TaskOptions, 'signal' | 'onProgress' | 'onWarning'>,
): Promise<ComparedBackup> {
  const { clock } = world;
  const { revision, id, after, bytes: total } = chain[chain.length - 1];
  const { keyspaces, indexes, schemas } = await systemRowsAt(world, chain, revision, signal);
  // The size of an increment says nothing about the state that it restores.
  const totalBytes = after === 0 ? total : 0;
  const problems: BackupProblem[] = [];
  let restoreMs = 0;
  let [rows, bytes] = [0, 0];
  const onBlock = (block: SelectedBlock): void => {
    rows += block.count;
    bytes += block.rows.length;
    onProgress?.({ phase: 'writing', rows, bytes, totalBytes });
  };
  for (const keyspace of keyspaces) {
    const sinceMs = clock.monotonicMs();
    const name = stagingName('drill', `${id}-${keyspace.id}`);
    // With a long retention, the rows of a drill would stay on the disks after their deletion.
    const staging = await createStaging(
      world,
      name,
      'drill',
      { ...copySettings(keyspace), retentionMs: 0 },
      signal,
    );
    const selection = { chain, revision, keyspace, prefix: EMPTY_BYTES, nowMs: clock.wallMs() };
    let problem: string | undefined;
    try {
      await writeRows(world, selection, staging, { signal, onBlock });
      const own = backedUpIndexes(indexes, keyspace.id);
      const schema = schemas.find((one) => one.keyspace === keyspace.id)?.definition?.text;
      await buildIndexes(world, { id: staging.id, name: keyspace.name, schema }, own, { signal, onWarning });
      restoreMs += clock.monotonicMs() - sinceMs;
      problem = await findDifference(world, selection, staging, signal);
    } finally {
      await removeStaging(world, staging);
    }
    if (problem !== undefined)
      problems.push({ object: manifestName(id), problem: `keyspace ${keyspace.name}: ${problem}` });
  }
  return { problems, restoreMs };
}

/** Undefined when the keyspace has the same rows as the backup, with the same expiries. */
async function findDifference(
  world: BackupWorld,
  selection: BackedUpRows,
  { id, replication }: KeyspaceInfo,
  signal: AbortSignalLike | undefined,
): Promise<string | undefined> {
  const keyspace = id as KeyspaceId;
  const isLeaderless = replication !== 'raft';
  const replicas = isLeaderless ? await mergeReplicas(world, keyspace, signal) : undefined;
  const section = { keyspace, start: EMPTY_BYTES, end: EMPTY_BYTES, isLeaderless, replicas };
  const { hold, now: revision } = await RetentionHold.take(world, uniqueName(world), 0, signal);
  const found = new VersionStream(
    rowsIn(exported(world, section, { after: 0, revision }, undefined, signal)),
  );
  const wanted = new VersionStream(selectedRows(world, selection, signal));
  let different = 0;
  try {
    await found.next();
    await wanted.next();
    while (!found.isOver || !wanted.isOver) {
      const order = found.isOver ? 1 : wanted.isOver ? -1 : compareBytes(found.row.key, wanted.row.key);
      if (order !== 0 || !equalBytes(found.row.value, wanted.row.value)) {
        const atMs = world.clock.wallMs() + CLOCK_ERROR_MS;
        const actual = order <= 0 ? valuesAt(found.row.value, atMs) : [];
        const expected = order >= 0 ? valuesAt(wanted.row.value, atMs) : [];
        const isSame =
          actual.length === expected.length && actual.every((value, i) => equalBytes(value, expected[i]));
        if (!isSame) different++;
      }
      if (order <= 0) await found.next();
      if (order >= 0) await wanted.next();
    }
  } finally {
    found.close();
    wanted.close();
    await hold.release();
  }
  return different === 0 ? undefined : `${different} restored rows differ from the backup`;
}

/** The stored values of a row that have not expired, sorted. Only a key with concurrent values has several. */
function valuesAt(stored: Uint8Array, atMs: number): readonly Uint8Array[] {
  const { contentType, value } = readStoredValue(stored);
  const values = equalBytes(contentType, CONCURRENT_VALUES_TYPE) ? readJoinedRecords(value) : [stored];
  return values.filter((each) => !hasExpired(each, atMs)).sort(compareBytes);
}

export interface BackupProblem {
  /** Name of the damaged or missing object. */
  readonly object: string;
  readonly problem: string;
}
