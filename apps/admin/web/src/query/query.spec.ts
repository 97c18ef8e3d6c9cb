import { expect, it } from 'vitest';
import { changesData, changesRows, explained, locateInEditor, longestMs } from './plan-step.ts';
import { keyspacesIn, sqlName } from './sql-names.ts';

it('recognizes statements that change rows', () => {
  for (const statement of [
    'DELETE FROM a WHERE TRUE',
    ' -- all\n update a SET b = 1 WHERE TRUE',
    '/* x */delete from a',
  ]) {
    expect(changesRows(statement)).toBe(true);
  }
  for (const statement of ["SELECT 'delete' FROM a", 'EXPLAIN DELETE FROM a', 'SELECT updated FROM a']) {
    expect(changesRows(statement)).toBe(false);
  }
  expect(explained('SELECT * FROM a')).toBe('EXPLAIN ANALYZE SELECT * FROM a');
  expect(explained('DELETE FROM a WHERE TRUE')).toBe('EXPLAIN DELETE FROM a WHERE TRUE');
  expect(explained('explain SELECT 1 FROM a')).toBe('explain SELECT 1 FROM a');
});

it('treats statements for indexes as changes, also after a comment that ends with a carriage return', () => {
  for (const statement of ['DROP INDEX a ON b', 'create index a ON b (c)', '-- x\rDELETE FROM a WHERE TRUE'])
    expect(changesData(statement)).toBe(true);
  expect(changesData('/* a */ SELECT 1 /* b */ delete')).toBe(false);
});

it('treats a transaction as a change if it commits one', () => {
  const texts = [
    "start transaction; SELECT ';'; -- ;\nDELETE FROM a WHERE TRUE;\nEND;",
    'BEGIN; SELECT 1; COMMIT',
    'BEGIN; DELETE FROM a WHERE TRUE; ROLLBACK',
  ];
  expect(texts.map(changesData)).toEqual([true, false, false]);
});

it('finds the position of an error in a transaction, also in a repeated statement', () => {
  const written = 'BEGIN; SELECT ?; -- SELECT ?\n  SELECT ?; COMMIT';
  expect(locateInEditor('Invalid: statements.1: line 1, column 8: no', written, written)).toEqual({
    message: 'Invalid: line 2, column 10: no',
    at: written.lastIndexOf('?'),
  });
  expect(locateInEditor('statements.0: no', written, written)).toEqual({
    message: 'line 1, column 8: no',
    at: 7,
  });
  expect(locateInEditor('no leader', written, written)).toEqual({ message: 'no leader' });
  const stray = "BEGIN; SELECT 'it's'; COMMIT";
  expect(locateInEditor('no', stray, stray).at).toBe(stray.indexOf("'"));
});

it('finds the position of an error in the text of the editor', () => {
  const written = "SELECT '😀', ?\nFROM ?";
  expect(locateInEditor('line 1, column 13: no', written, written).at).toBe(written.indexOf('?'));
  expect(locateInEditor('line 1, column 21: no', `EXPLAIN ${written}`, written)).toEqual({
    message: 'line 1, column 13: no',
    at: written.indexOf('?'),
  });
  expect(locateInEditor('line 2, column 6: no', `EXPLAIN ${written}`, written).at).toBe(
    written.lastIndexOf('?'),
  );
  expect(locateInEditor('The keyspace does not exist', written, written).at).toBeUndefined();
});

it('finds the keyspaces of an unfinished statement, with their aliases', () => {
  expect(keyspacesIn('SELECT o. FROM orders o JOIN "my-app" AS a ON x JOIN c WHERE ')).toEqual([
    { name: 'orders', alias: 'o' },
    { name: 'my-app', alias: 'a' },
    { name: 'c' },
  ]);
  expect(['city', 'order', 'a"b'].map(sqlName)).toEqual(['city', '"order"', '"a""b"']);
});

it('finds the step that took longest', () => {
  const actual = { given: 1, rows: 1, entries: 0, bytes: 1, ms: 3 };
  expect(longestMs({ step: 'merge', from: [{ step: 'range 1', actual }, { step: 'range 2' }] })).toBe(3);
});
