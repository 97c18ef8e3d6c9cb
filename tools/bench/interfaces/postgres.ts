import type { Pool } from 'pg';
import {
  type Calls,
  countCallers,
  createRow,
  DOCUMENTS,
  expectCount,
  INDEX,
  listWrittenKeys,
  ROWS,
  selectByIndex,
  SMALL,
  toDocumentKey,
  toOwner,
  toRowKey,
} from './features.ts';

const UPSERT =
  'ON CONFLICT (_key) DO UPDATE SET owner = excluded.owner, n = excluded.n, note = excluded.note';

/** The fields of a document are columns, and each call is one statement. */
export async function preparePostgres(pool: Pool): Promise<Calls> {
  for (const table of ['t', 'documents'])
    await pool.query(`CREATE TABLE ${table} (_key text PRIMARY KEY, owner text, n int, note text)`);
  await pool.query(INDEX);
  const rows = Array.from({ length: ROWS }, (_, i) => ({ _key: toRowKey(i), ...createRow(i) }));
  await pool.query('INSERT INTO t SELECT * FROM json_populate_recordset(NULL::t, $1)', [
    JSON.stringify(rows),
  ]);
  await pool.query('ANALYZE t');
  const expectRows = async (count: number, text: string, ...parameters: unknown[]): Promise<void> =>
    expectCount((await pool.query(text, parameters)).rowCount ?? 0, count);
  const put = (bytes: number, caller: number): Promise<void> =>
    expectRows(
      1,
      `INSERT INTO documents VALUES ($1, $2, $3, $4) ${UPSERT}`,
      toDocumentKey(bytes, caller),
      ...Object.values<unknown>({ ...DOCUMENTS.get(bytes) }),
    );
  for (const bytes of DOCUMENTS.keys())
    for (let caller = 0; caller < countCallers('put', bytes); caller++) await put(bytes, caller);
  return {
    get: (bytes, caller) =>
      expectRows(1, 'SELECT * FROM documents WHERE _key = $1', toDocumentKey(bytes, caller)),
    put,
    patch: (bytes, caller) =>
      expectRows(1, 'UPDATE documents SET n = n + 1 WHERE _key = $1', toDocumentKey(bytes, caller)),
    listing: (limit, caller) =>
      expectRows(limit, `SELECT * FROM t WHERE _key >= $1 ORDER BY _key LIMIT ${limit}`, toRowKey(caller)),
    index: (limit, caller) => expectRows(limit, selectByIndex(limit), toOwner(caller)),
    transaction: (puts, caller) =>
      expectRows(
        puts,
        `INSERT INTO documents SELECT * FROM json_populate_recordset(NULL::documents, $1)
         WHERE NOT EXISTS (SELECT FROM documents WHERE _key = $2) ${UPSERT}`,
        JSON.stringify(listWrittenKeys(puts, caller).map((_key) => ({ _key, ...SMALL }))),
        `absent-${caller}`,
      ),
  };
}
