import { expect, it } from 'vitest';
import { listOmissions, toCsv } from './result-csv.ts';
import { toGrid, toJson } from './result-grid.ts';

it('gives each field of SELECT * a column, and keeps fields named _key and _value apart', () => {
  const grid = toGrid([
    '{"_key":"a","_value":{"n":1, "_key":"inner", "2":null}}',
    '{"_key":"b","_value":{"_value":2,"_value._key":3}}',
    '{"_key":"c","_value":[4]}',
  ]);
  expect(grid.columns).toEqual([
    '_key',
    'n',
    '_value._key',
    '2',
    '_value._value',
    '_value._value._key',
    '_value',
  ]);
  expect(grid.rows.map((row) => row.join('|'))).toEqual([
    '"a"|1|"inner"|null|||',
    '"b"||||2|3|',
    '"c"||||||[4]',
  ]);
});

it('exports every number as it was written', () => {
  const row = '{"a":9007199254740993,"b":[1.10,-12345678901234567890],"c":-1e400}';
  expect(toCsv([row]).text).toBe('\uFEFFa,b,c\n9007199254740993,"[1.10,-12345678901234567890]",-1e400\n');
  expect(toJson([row, row])).toBe(`[\n${row},\n${row}\n]\n`);
});

it.each([
  ['=1+1', `'=1+1`],
  ['+1', `'+1`],
  ['@A1', `'@A1`],
  ['  =1', `"'  =1"`],
  ['\t=1', `"'\t=1"`],
  ['＝1', `'＝1`],
  ["'=1", `''=1`],
  ['a; -b\n- c', `"a; -b\n- c"`],
  ['a-b, "c"', `"a-b, ""c"""`],
])('writes the text %j to CSV without a formula, as a name and as a value', (text, field) => {
  expect(toCsv([JSON.stringify({ [text]: text })]).text).toBe(`\uFEFF${field}\n${field}\n`);
});

it('says that an export of whole rows lacks the values that are not JSON', () => {
  const [plain, document] = ['{"_key":"a"}', '{"_key":"b","_value":{}}'];
  expect(listOmissions([plain, document], [])).toEqual([expect.stringContaining('not JSON (1)')]);
  expect(listOmissions([plain], ['_key', '_value'])).toHaveLength(1);
  expect([listOmissions([plain], []), listOmissions([document], [])]).toEqual([[], []]);
});
