/** A large file is written to an empty keyspace in the order of its keys, which lets the nodes ingest it as sorted tables (ADR 0177). */
import type { KeyspaceInfo } from '@holdfast/client';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import type { ClientStore } from '../store/client-store.ts';
import { UsageError } from '../usage-error.ts';
import type { ImportInput } from './import-input.ts';
import type { ImportSource, SourceOptions } from './import-source.ts';
import { SortedRows, SortSpaceError } from './sorted-rows.ts';

/** The rows of a smaller file would not fill a table. Bytes. */
const SORTED_BYTES_MIN = 8 * 1024 * 1024;

/** Exports and generated keys are in order already. With repeated keys or a unique index, the order decides which record wins. */
export async function isWorthSorting(
  store: ClientStore,
  keyspace: KeyspaceInfo | undefined,
  { size }: ImportInput,
  { format, key, generateKeys, allowRepeatedKeys }: SourceOptions,
): Promise<boolean> {
  const hasKeyFields = generateKeys !== true && (key !== undefined || format === 'mongodb');
  if (size < SORTED_BYTES_MIN || !hasKeyFields || allowRepeatedKeys === true) return false;
  if (keyspace?.replication !== 'raft' || (await store.mayHaveUniqueIndex(keyspace.name))) return false;
  // A token can lack the right to list the rows, and any other failure is reported by the first write.
  return store.isEmpty(keyspace.name).catch(() => false);
}

/**
 * Undefined without space for the temporary file.
 *
 * @param isRequired an earlier run has counted its rows in this order
 * @throws UsageError
 */
export async function sortImport(
  records: ReturnType<ImportSource['read']>,
  input: ImportInput,
  output: Output,
  isRequired: boolean,
): Promise<SortedRows | undefined> {
  using progress = new Progress(output, 'sort', input.size, 'rows');
  const rows = new SortedRows();
  try {
    await rows.addAll(records, () => progress.update(input.bytesRead, rows.count));
    return rows;
  } catch (error) {
    rows[Symbol.dispose]();
    if (!(error instanceof SortSpaceError)) throw error;
    if (isRequired) throw new UsageError(`${error.message}: free some space, or set TMPDIR`);
    output.note(`${error.message}, so they are written in the order of the file`);
    return undefined;
  }
}
