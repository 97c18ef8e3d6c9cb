import { expect, it } from 'vitest';
import { toCsv, toGrid, toJson } from './result-grid.ts';

it('gives each field of SELECT * a column, and keeps fields named key and value apart', () => {
  const grid = toGrid([
    '{"key":"a","value":{"n":1, "key":"inner", "2":null}}',
    '{"key":"b","value":{"value":2,"value.key":3}}',
    '{"key":"c","value":[4]}',
  ]);
  expect(grid.columns).toEqual(['key', 'n', 'value.key', '2', 'value.value', 'value.value.key', 'value']);
  expect(grid.rows.map((row) => row.join('|'))).toEqual([
    '"a"|1|"inner"|null|||',
    '"b"||||2|3|',
    '"c"||||||[4]',
  ]);
});

it('exports every number as it was written', () => {
  const row = '{"a":9007199254740993,"b":[1.10,-12345678901234567890],"c":-1e400}';
  expect(toCsv(toGrid([row]))).toBe(
    '"a","b","c"\r\n9007199254740993,"[1.10,-12345678901234567890]",-1e400\r\n',
  );
  expect(toJson([row, row])).toBe(`[\n${row},\n${row}\n]\n`);
});

it.each([
  ['=1+1', `"'=1+1"`],
  ['+1', `"'+1"`],
  ['-1', `"'-1"`],
  ['@A1', `"'@A1"`],
  ['  =1', `"'  =1"`],
  ['\t=1', `"\t'=1"`],
  ['＝1', `"'＝1"`],
  ['a;=1', `"a;'=1"`],
  ['a\n"=1', `"a\n'""=1"`],
  ['a-b, "c"', `"a-b, ""c"""`],
])('writes the text %j to CSV without a formula, as a name and as a value', (text, field) => {
  expect(toCsv(toGrid([JSON.stringify({ [text]: text })]))).toBe(`${field}\r\n${field}\r\n`);
});
