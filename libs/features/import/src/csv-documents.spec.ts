import { Readable } from 'node:stream';
import { createDefinition, Schema } from '@holdfast/schema';
import { expect, it } from 'vitest';
import { chooseColumns, type CsvOptions, readCsvRecords } from './csv-documents.ts';

/** The type of a column with these fields, followed by the JSON of each; `-` if it is omitted, and `!` if it is refused. */
async function read(fields: readonly string[], options: CsvOptions = {}): Promise<string> {
  const open = (): Readable => Readable.from([['a,id', ...fields.map((field) => `${field},1`)].join('\n')]);
  const columns = await chooseColumns(open(), options);
  const parts: string[] = [columns[0].type];
  for await (const record of readCsvRecords(open(), columns, options))
    parts.push('reason' in record ? '!' : (/^\{"a":(.*),"id"/.exec(record.text)?.[1] ?? '-'));
  return parts.join(' ');
}

it.each([
  [['10115', '01067'], 'string "10115" "01067"'],
  [['1', '', '-2.50', '1e+30', '12345678901234567890'], 'number 1 - -2.50 1e+30 12345678901234567890'],
  [['1', 'NaN', 'x', 'y'], 'string "1" "NaN" "x" "y"'],
  [['"01"', '"2"'], 'string "01" "2"'],
  [['t', 'f', 'True'], 'boolean true false true'],
  [['m', 'f'], 'string "m" "f"'],
  [['', ''], 'string - -'],
  [['"{""n"": 1.0}"', '5', '"""x"""', '{}'], 'json {"n": 1.0} 5 "x" {}'],
  [['{}', '"{1,NULL}"', '"{{1},{2}}"'], 'number[] [] [1,null] [[1],[2]]'],
  [['{007}', String.raw`"{""a, \""b"",""NULL""}"`], String.raw`string[] ["007"] ["a, \"b","NULL"]`],
  [['"{""2026-01-02 03:04:05+00""}"'], 'timestamp[] ["2026-01-02T03:04:05Z"]'],
  [['{3F2504E0-4F89-11D3-9A0C-0305E82C3301}'], 'string "{3F2504E0-4F89-11D3-9A0C-0305E82C3301}"'],
  [['{name}', '{{name}}'], 'string "{name}" "{{name}}"'],
  [['{a}', '{}'], 'string[] ["a"] []'],
  [['{a b}', '{a}'], 'string "{a b}" "{a}"'],
  [
    ['2026-01-01 00:04:05.123456+05:30', '1800-01-01 00:00:00-00:25:21'],
    'timestamp "2025-12-31T18:34:05.123456Z" "1800-01-01T00:25:21Z"',
  ],
  [
    ['2026-01-02 03:04:05', '2026-01-02T03:04:05+02:00'],
    'timestamp "2026-01-02T03:04:05" "2026-01-02T03:04:05+02:00"',
  ],
  [
    ['9999-12-31 23:59:59-05', '0000-01-01 00:00:00.5+0530'],
    'timestamp "9999-12-31T23:59:59-05:00" "0000-01-01T00:00:00.5+05:30"',
  ],
  [['9999-12-31 23:59:59-05:00:01'], 'string "9999-12-31 23:59:59-05:00:01"'],
  [['2026-02-30 00:00:00'], 'string "2026-02-30 00:00:00"'],
])('infers the type of %j from the whole column', async (fields, expected) => {
  expect(await read(fields)).toBe(expected);
});

const TIME = '2026-01-02 03:04:05+00';

it.each<[object, readonly string[], string]>([
  [{ type: 'string' }, ['10115', ''], 'string "10115" -'],
  [{ type: 'string' }, [TIME], `string "${TIME}"`],
  [
    { anyOf: [{ type: 'string', format: 'date-time' }, { type: 'null' }] },
    [TIME, '', 'x'],
    'timestamp "2026-01-02T03:04:05Z" null !',
  ],
  [{ type: 'integer' }, ['"007"', 'x'], 'number 7 !'],
  [{ type: 'boolean' }, ['1', '0'], 'boolean true false'],
  [{ type: ['number', 'string'] }, ['1.50'], 'number 1.50'],
  [{ enum: ['t', 'f'] }, ['t'], 'string "t"'],
  [{ type: 'array', items: { type: 'string' } }, ['{}', '{1}', '"[""2""]"'], 'string[] [] ["1"] ["2"]'],
  [{ type: 'array', items: { type: 'string' } }, ['{}'], 'string[] []'],
  [{ type: 'array', items: { type: 'object' } }, ['[{}]'], 'json [{}]'],
  [{ type: 'array' }, ['{a}'], 'string[] ["a"]'],
  [{ type: 'object' }, ['{}'], 'json {}'],
])('takes the type of the schema %j for %j', async (a, fields, expected) => {
  const schema = Schema.compile(createDefinition(JSON.stringify({ properties: { a } })));
  expect(await read(fields, { schema })).toBe(expected);
});

it('takes the type of an option, and a marker for null', async () => {
  const types = new Map([['a', 'string' as const]]);
  expect(await read(['1', '\\N', '"\\N"', ''], { types, nullMarkers: ['\\N'] })).toBe(
    String.raw`string "1" null "\\N" ""`,
  );
  await expect(read([], { types: new Map([['b', 'json']]) })).rejects.toThrow('no column "b"');
});

it.each<[string, CsvOptions, readonly string[]]>([
  ['a\nx\n\ny\n', {}, ['2 {"a":"x"}', '3 {}', '4 {"a":"y"}']],
  ['\r\na\r\n\r\n1\r\n\r\n', { nullMarkers: [''] }, ['3 {"a":null}', '4 {"a":1}', '5 {"a":null}']],
  ['a\n\n\\N\n', { nullMarkers: ['\\N'] }, ['2 {"a":""}', '3 {"a":null}']],
  ['\na,b\n\n1,2\n\n', {}, ['4 {"a":1,"b":2}']],
])('takes an empty line for a record only if there is one column: %j', async (csv, options, expected) => {
  const open = (): Readable => Readable.from([csv]);
  const records: string[] = [];
  for await (const record of readCsvRecords(open(), await chooseColumns(open(), options), options))
    records.push(`${record.line} ${'reason' in record ? record.reason : record.text}`);
  expect(records).toEqual(expected);
});

it('names the remedy for a formula and for a comma in a number', async () => {
  await expect(read(['="007"'])).rejects.toThrow(/^line 2: .*write "007"/);
  const column = {
    name: 'a',
    type: 'number',
    source: 'option',
    keepsNull: false,
    needsDecimal: true,
  } as const;
  const records = readCsvRecords(Readable.from(['a\n"1,234"']), [column], {});
  expect((await Array.fromAsync(records))[0]).toHaveProperty('reason', expect.stringContaining('--decimal'));
});
