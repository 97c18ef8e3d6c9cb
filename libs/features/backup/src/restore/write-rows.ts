import type { KeyspaceValues } from '@holdfast/catalog';
import type { AbortSignalLike, KeyspaceInfo } from '@holdfast/client';
import { concatBytes, type KeyspaceId, utf8 } from '@holdfast/io';
import {
  encodeRestoredRowsHeader,
  HoldfastError,
  OpKind,
  RestoreFlag,
  StoredRowsReader,
} from '@holdfast/wire';
import { LeaderlessWrites } from '../cluster/leaderless-writes.ts';
import { execute } from '../cluster/retry.ts';
import { BLOCK_BYTES, RestoredRows } from '../cluster/restored-rows.ts';
import type { BackupWorld } from '../task.ts';
import { type BackedUpRows, type SelectedBlock, selectedBlocks } from './backed-up-rows.ts';

/** Size of the rows between two checkpoints, in bytes: into a cluster in use, and into a new one, which is faster. */
const CHECKPOINT_BYTES = { inUse: 64 * 1024 * 1024, new: 256 * 1024 * 1024 };

export interface WriteRowsOptions {
  readonly signal: AbortSignalLike | undefined;
  /** `RestoreFlag`s. Default: none. */
  readonly flags?: number | undefined;
  /** With `keepRevisions`: the fencing token of the restore. */
  readonly epoch?: number | undefined;
  /** The rows up to this key are written already. */
  readonly after?: Uint8Array | undefined;
  /** Whether to leave a row out. */
  readonly skips?: ((key: Uint8Array) => Promise<boolean>) | undefined;
  readonly onBlock: (block: SelectedBlock) => void;
  /** All rows up to this key are written. */
  readonly onReached?: ((key: Uint8Array) => Promise<void>) | undefined;
}

/**
 * Writes rows of a backup into a keyspace as they were stored, with their content type and their expiry. The limits and the
 * default time to live of the keyspace do not apply. Every restore and every drill writes its rows here.
 *
 * @returns the revision of the last write; 0 if there was none
 */
export async function writeRows(
  world: BackupWorld,
  selection: BackedUpRows,
  target: Pick<KeyspaceInfo, 'id' | 'replication'>,
  { signal, flags = 0, epoch, after, skips, onBlock, onReached }: WriteRowsOptions,
): Promise<number> {
  const id = target.id as KeyspaceId;
  const writer =
    target.replication === 'raft'
      ? new RestoredRows(world, id, encodeRestoredRowsHeader(flags, epoch), signal)
      : new LeaderlessWrites(world, id, valueKind(target), signal, flags === RestoreFlag.keepRevisions);
  const checkpointBytes = flags === RestoreFlag.keepRevisions ? CHECKPOINT_BYTES.new : CHECKPOINT_BYTES.inUse;
  let sinceCheckpoint = 0;
  for await (const block of selectedBlocks(world, selection, after, signal)) {
    const sent =
      writer instanceof RestoredRows &&
      skips === undefined &&
      writer.addBlock(block.rows, block.first, block.last);
    if (sent === false) {
      for (const row = new StoredRowsReader(block.rows, true); row.next();) {
        if (skips !== undefined && (await skips(row.key))) continue;
        // An unnecessary await would cost a turn of the microtask queue per row.
        const added = writer.add(row.key, row.value, row.revision);
        if (added !== undefined) await added;
      }
    } else {
      await sent;
    }
    onBlock(block);
    sinceCheckpoint += block.rows.length;
    if (onReached === undefined || sinceCheckpoint < checkpointBytes) continue;
    sinceCheckpoint = 0;
    await writer.finish();
    await onReached(block.last);
  }
  await writer.finish();
  return writer.revision;
}

/**
 * Overwrites rows of a strong keyspace with a single log entry, which is atomic without a staging keyspace.
 *
 * @param idempotencyKey the same for all attempts of a restore
 * @param beforeWrite awaited if there are rows, and they are few enough
 * @returns the revision of the write, 0 without rows; undefined, with nothing written, if the rows are too large or belong to
 * several ranges, or if the keyspace has a unique index
 */
export async function writeAtOnce(
  world: BackupWorld,
  selection: BackedUpRows,
  keyspace: KeyspaceId,
  idempotencyKey: string,
  { signal, onBlock }: Pick<WriteRowsOptions, 'signal' | 'onBlock'>,
  beforeWrite: () => Promise<void>,
): Promise<number | undefined> {
  const blocks: SelectedBlock[] = [];
  let bytes = 0;
  for await (const block of selectedBlocks(world, selection, undefined, signal)) {
    blocks.push(block);
    bytes += block.rows.length;
    if (bytes > BLOCK_BYTES) return undefined;
  }
  if (blocks.length === 0) return 0;
  await beforeWrite();
  const operation = {
    kind: OpKind.restoreRows,
    keyspace,
    key: blocks[0].first,
    value: concatBytes([encodeRestoredRowsHeader(0), ...blocks.map(({ rows }) => rows)]),
    idempotencyKey: utf8(idempotencyKey),
  };
  try {
    const { revision } = await execute(world, operation, signal);
    for (const block of blocks) onBlock(block);
    return revision;
  } catch (error) {
    const code = error instanceof HoldfastError ? error.code : undefined;
    if (code === 'HF_BATCH_TOO_LARGE' || code === 'HF_UNSUPPORTED') return undefined;
    throw error;
  }
}

/** What becomes of several writes to one key. */
export function valueKind({ replication }: Pick<KeyspaceInfo, 'replication'>): KeyspaceValues {
  return replication === 'raft' ? 'latest' : (replication.values ?? 'latest');
}
