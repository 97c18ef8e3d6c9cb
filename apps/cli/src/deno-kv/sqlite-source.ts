import type { Numbered } from '../rows/import-rows.ts';
import { UsageError } from '../usage-error.ts';
import { toEncoding, toRow } from './deno-entry.ts';

/** A row of the table `kv`. */
interface KvRow {
  readonly k: Uint8Array;
  readonly v: Uint8Array;
  readonly v_encoding: number;
  /** -1: none. */
  readonly expiration_ms: number;
}

/**
 * The rows of a database file of Deno KV, all of one moment. The file is only read, and may be in use.
 *
 * @throws UsageError when it is no such file.
 */
export async function* readSqliteFile(path: string): AsyncGenerator<Numbered> {
  // Loaded here, because it prints a warning in some versions of Node.js.
  const { DatabaseSync } = await import('node:sqlite');
  const database = new DatabaseSync(path, { readOnly: true });
  try {
    let line = 0;
    for (const row of database
      .prepare('select k, v, v_encoding, expiration_ms from kv order by k')
      .iterate()) {
      const { k, v, v_encoding: encoding, expiration_ms: expiresAtMs } = row as unknown as KvRow;
      const value = { encoding: toEncoding(encoding), data: v };
      yield toRow(k, value, ++line, expiresAtMs < 0 ? undefined : expiresAtMs);
    }
  } catch (error) {
    if (!(error instanceof Error) || !('errcode' in error)) throw error;
    throw new UsageError(`${path} is no database of Deno KV: ${error.message}`);
  } finally {
    database.close();
  }
}
