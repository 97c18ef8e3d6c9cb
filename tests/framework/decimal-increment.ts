/** An operation whose result differs between the formats 6 and 7. */
import type { Client } from '@holdfast/client';

type Database = Pick<Client, 'keyspace' | 'query'>;

const SUMS: Readonly<Record<string, string>> = {
  '12345678901234.568': 'rounded',
  '12345678901234.5679': 'exact',
};

/** Increments a number that a double cannot hold. @returns as {@link readDecimal} */
export async function incrementDecimal(db: Database, key: string): Promise<string> {
  await db.query('INSERT INTO "default" (_key, n) VALUES ($1, 12345678901234.5678)', [key]);
  await db.keyspace('default').patch(key, [{ op: 'increment', path: '/n', value: 0.0001 }]);
  return readDecimal(db, key);
}

/** `rounded`, `exact`, or the text of any other number. */
export async function readDecimal(db: Database, key: string): Promise<string> {
  const [{ n }] = await db.query<{ n: string }>(
    'SELECT CAST(n AS TEXT) AS n FROM "default" WHERE _key = $1',
    [key],
  );
  return SUMS[n] ?? n;
}
