import type { KeyspaceRecord } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { compareBytes } from '@holdfast/io';
import { StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import type { Manifest } from '../format/manifest.ts';
import { blocksAt, type PartSource } from '../format/row-stream.ts';
import { readStoredValue } from '../format/stored-value.ts';

/** The rows of a keyspace in a backup that a restore writes. */
export interface BackedUpRows {
  /** The complete backup first. */
  readonly chain: readonly Manifest[];
  readonly revision: number;
  readonly keyspace: KeyspaceRecord;
  readonly prefix: Uint8Array;
  /** Rows that have expired by this time are left out, in milliseconds since 1970. */
  readonly nowMs: number;
  /** Only a restore of the whole cluster restores the leases too. Without its lease, nothing would ever delete a row. */
  readonly keepsLeased?: boolean;
}

/** Stored rows in key order, at least one, each with a value. */
export interface SelectedBlock {
  readonly rows: Uint8Array;
  readonly count: number;
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

/** @param after only rows with greater keys @throws DamagedObjectError */
export async function* selectedBlocks(
  source: PartSource,
  selection: BackedUpRows,
  after: Uint8Array | undefined,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<SelectedBlock> {
  const { keyspace, prefix, nowMs, keepsLeased = false } = selection;
  const { chain, revision } = keyspace.replication === 'raft' ? selection : leaderlessState(selection);
  const isWanted = (key: Uint8Array): boolean =>
    startsWith(key, prefix) && (after === undefined || compareBytes(key, after) > 0);
  for await (const rows of blocksAt(source, chain, keyspace.id, revision, signal)) {
    const block = describe(rows);
    if (block === undefined) continue;
    if (compareBytes(block.first.subarray(0, prefix.length), prefix) > 0) return;
    if (isWanted(block.first) && isWanted(block.last) && !block.mayEnd) {
      yield block;
      continue;
    }
    const wanted = new StoredRowsBuilder(rows.length);
    for (const row = new StoredRowsReader(rows, true); row.next();) {
      if (row.isLeased && !keepsLeased) continue;
      if (isWanted(row.key) && !hasExpired(row.value, nowMs)) wanted.add(row.key, row.value, row.revision);
    }
    const rest = describe(wanted.bytes);
    if (rest !== undefined) yield rest;
  }
}

/** The stored rows of {@link selectedBlocks}. */
export async function* selectedRows(
  source: PartSource,
  selection: BackedUpRows,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<Uint8Array> {
  for await (const { rows } of selectedBlocks(source, selection, undefined, signal)) yield rows;
}

/** The revisions of a leaderless keyspace are unrelated to those of backups, so it gets the state of the last backup before. */
function leaderlessState({ chain, revision }: BackedUpRows): Pick<BackedUpRows, 'chain' | 'revision'> {
  const earlier = chain.filter((manifest, i) => i === 0 || manifest.revision <= revision);
  return { chain: earlier, revision: Number.POSITIVE_INFINITY };
}

/** Undefined without rows. `mayEnd`: one of them has an expiry or a lease. */
function describe(rows: Uint8Array): (SelectedBlock & { readonly mayEnd: boolean }) | undefined {
  // The node that leads the range checks the rows.
  const reader = new StoredRowsReader(rows, true);
  let first: Uint8Array | undefined;
  let [count, mayEnd] = [0, false];
  for (; reader.next(); count++) {
    first ??= reader.key;
    mayEnd ||= reader.expires || reader.isLeased;
  }
  return first === undefined ? undefined : { rows, count, first, last: reader.key, mayEnd };
}

export function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return compareBytes(key.subarray(0, prefix.length), prefix) === 0;
}

export function hasExpired(stored: Uint8Array, nowMs: number): boolean {
  if (stored[0] === 0) return false;
  const { expiresAtMs } = readStoredValue(stored);
  return expiresAtMs !== 0 && expiresAtMs <= nowMs;
}
