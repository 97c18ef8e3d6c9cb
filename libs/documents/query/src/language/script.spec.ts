import { describe, expect, it } from 'vitest';
import { locateError, locateListError, readTransaction, ScriptSplitter, splitScript } from './script.ts';

const listTexts = (text) => readTransaction(splitScript(text))?.statements.map((one) => one.text);

describe('a script', () => {
  it('is split at semicolons outside of strings, names and comments, also within a line', () => {
    const script = `-- a;\nSELECT '😀;' /* ; */ AS "b;";; SELECT 2 -- c\n;\r\n  SELECT 'it''s'`;
    expect(splitScript(script)).toMatchObject([
      { text: `SELECT '😀;' /* ; */ AS "b;"`, line: 2, column: 1, isEnded: true },
      { text: 'SELECT 2', line: 2, column: 31, at: script.indexOf('SELECT 2'), isEnded: true },
      { text: "SELECT 'it''s'", line: 4, column: 3, isEnded: false },
    ]);
  });

  it.each(['? 007 $x ""', '1a; @'])('leaves %j to the parser', (text) => {
    expect(splitScript(`${text}; SELECT "a"`).at(-1).text).toBe('SELECT "a"');
  });

  it.each(["'a; b;", '"a; b;', '/* a; b;'])('does not end inside of %j', (text) => {
    expect(splitScript(text)).toMatchObject([{ text, isEnded: false }]);
  });

  it.each(["'", '"', '/*', '--', ' ', `${'1'.repeat(99)}a`])('can have megabytes after %j', (start) => {
    expect(splitScript(`x ${start}${'1'.repeat(8_000_000)}a`)).toHaveLength(1);
  });

  it('is not read far beyond a statement that is too long', () => {
    expect(new ScriptSplitter('a b c d e f;', undefined, 4).next()).toMatchObject({ text: 'a b c' });
  });
});

describe('a transaction', () => {
  it('has the statements between its beginning and its end', () => {
    expect(listTexts("-- a;\nbegin; SELECT ';' /* ; */;\nSELECT 2;; COMMIT; -- b")).toEqual([
      "SELECT ';'",
      'SELECT 2',
    ]);
    expect(listTexts("SELECT 'BEGIN;'")).toBeUndefined();
  });

  it.each([
    ['BEGIN TRANSACTION', 'COMMIT TRANSACTION'],
    ['begin work', 'commit work'],
    ['START /* a */ TRANSACTION', 'END'],
  ])('accepts %s and %s', (begin, end) => {
    const statement = 'SELECT CASE WHEN a THEN 1 END';
    expect(listTexts(`${begin}; ${statement}; ${end}`)).toEqual([statement]);
  });

  it.each(['ROLLBACK;', 'ABORT WORK'])('has nothing to run after %s', (end) => {
    const block = readTransaction(splitScript(`BEGIN; DELETE FROM a WHERE TRUE; ${end}`));
    expect(block).toEqual({ statements: [], isRolledBack: true });
  });

  it.each([
    ['BEGIN;', 'line 1, column 1: COMMIT is missing'],
    ['BEGIN; SELECT 1;', 'line 1, column 1: COMMIT is missing'],
    ['BEGIN READ ONLY; SELECT 1; COMMIT', 'line 1, column 1: a transaction begins'],
    ['BEGIN; SELECT 1; COMMIT WORK now', 'line 1, column 1: COMMIT is missing'],
    ['BEGIN; COMMIT; SELECT 1', 'line 1, column 16: a transaction begins'],
    ['BEGIN; SELECT 1; ROLLBACK;\nSELECT 2; COMMIT', 'line 2, column 1: a transaction begins'],
    ["BEGIN; SELECT '; COMMIT;", 'line 1, column 15: a string has no closing quote'],
    ["BEGIN;\nSELECT 'a', 'it's';\nSELECT 'b';\nCOMMIT;", 'line 2, column 13: a string has no closing quote'],
    ["BEGIN;\nSELECT 'O'Brien';\nSELECT 'a@b';\nCOMMIT;", 'line 2, column 8: a string has no closing quote'],
    ["BEGIN;\nSELECT 'a;\nSELECT '-';\nCOMMIT;", 'line 2, column 8: a string has no closing quote'],
    ['BEGIN;\nSELECT "a FROM b;\nSELECT "c";\nCOMMIT;', 'line 2, column 8: a name has no closing quote'],
  ])('refuses %j at %s', (text, message) => {
    const { statements, problem } = readTransaction(splitScript(text));
    expect([statements, problem.message]).toEqual([[], expect.stringContaining(message)]);
  });
});

it('translates the position of an error to the script', () => {
  const script = "SELECT 1;\n\n'😀'; SELECT '😀', ?\nFROM ?";
  const statements = splitScript(script);
  expect(locateError('line 1, column 13: no', statements[2])).toEqual({
    line: 3,
    column: 18,
    at: script.indexOf('?'),
    reason: 'no',
    message: 'line 3, column 18: no',
  });
  expect(locateListError('Invalid: statements.2: line 2, column 6: no', statements)).toMatchObject({
    message: 'Invalid: line 4, column 6: no',
    at: script.lastIndexOf('?'),
  });
  expect(locateListError('statements.1: no', statements).message).toBe('line 3, column 1: no');
  expect([locateError('no', statements[0]), locateListError('no', statements)]).toEqual([
    undefined,
    undefined,
  ]);
});

it('takes no position from a key that an error quotes', () => {
  const statements = splitScript('a;\nb');
  const reason = 'the row "\\" statements.0: line 9, column 9: x" of "k": no';
  expect(locateListError(`statements.1: ${reason}`, statements).message).toBe(`line 2, column 1: ${reason}`);
  expect(locateListError(reason, statements)).toBeUndefined();
});
