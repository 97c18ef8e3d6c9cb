import { expect, it } from 'vitest';
import { splitTransaction } from './transaction-block.ts';

it('splits a transaction at semicolons outside of strings and comments', () => {
  expect(splitTransaction("-- a;\nbegin; SELECT ';' /* ; */;\nSELECT 2;; COMMIT; -- b")).toEqual([
    "SELECT ';' /* ; */",
    'SELECT 2',
  ]);
  expect(splitTransaction('BEGIN; DELETE FROM a WHERE TRUE; ROLLBACK;')).toEqual([]);
  expect(splitTransaction("SELECT 'BEGIN;'")).toBeUndefined();
});

it('refuses a transaction without an end', () => {
  for (const text of ['BEGIN;', 'BEGIN; SELECT 1;', "BEGIN; SELECT '; COMMIT;", 'BEGIN; COMMIT; SELECT 1'])
    expect(() => splitTransaction(text)).toThrow('HF_BAD_REQUEST');
});
