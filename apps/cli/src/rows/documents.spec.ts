import { Readable } from 'node:stream';
import { chooseColumns, type Format, FORMATS, readCsvRecords, readJsonRecords } from '@holdfast/import';
import { decodeFileChunks } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import type { Row } from '../store/store.ts';
import { DocumentWriter } from './document-writer.ts';
import { toDocument, toRows } from './documents.ts';

/** One line for each record: its line number, and its key and document or why it is rejected. */
async function read(
  format: Format,
  text: string,
  { key, strings }: { readonly key: string; readonly strings?: boolean } = { key: 'id' },
  chunkBytes = 65_536,
): Promise<readonly string[]> {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, i) =>
    bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  const open = (): AsyncIterable<string> => decodeFileChunks(Readable.from(chunks), 'input');
  const records = [];
  const [options, input] = [{ key: key.split(','), strings }, open()];
  const documents =
    format === 'csv'
      ? readCsvRecords(input, await chooseColumns(open(), options), options)
      : readJsonRecords(input);
  for await (const one of toRows(documents, { fields: options.key })) records.push(one);
  return records.map(
    (one) =>
      `${one.line} ${'reason' in one ? one.reason : `${String(one.entry.key)} ${String(one.entry.bytes)}`}`,
  );
}

async function write(format: Format, documents: readonly string[]): Promise<string> {
  let text = '';
  using writer = new DocumentWriter(format, (more) => (text += more), true);
  for (const document of documents) writer.add(document);
  await writer.end();
  return text;
}

it.each([1, 2, 7, 65_536])('finds the elements of an array in chunks of %i bytes', async (size) => {
  const tricky = String.raw`{"id":"ä\\","s":"],\"[{😀","a":[[1.10],{}],"10":1E2}`;
  const text = `\uFEFF \n[${tricky} ,\r\n {"id":\n 12345678901234567890}\n,5,{"id":1 2}]\n`;
  expect(await read('json', text, { key: 'id' }, size)).toEqual([
    `2 ä\\ ${tricky}`,
    '3 12345678901234567890 {"id":\n 12345678901234567890}',
    expect.stringContaining('5 it has no key'),
    expect.stringContaining('5 it is not valid JSON'),
  ]);
});

it.each([
  ['[{"id":1},\n{"id":2}', 'line 2: the file ends inside the array'],
  ['[{"id":1},]', 'an element of the array is missing'],
  ['[,{"id":1}]', 'an element of the array is missing'],
  ['[{"id":1}]\n[{"id":2}]', 'line 2: there is text outside of the array'],
  ['[{"id":1}}]', 'a closing bracket too many'],
])('stops at %j', async (text, reason) => {
  await expect(read('json', text)).rejects.toThrow(reason);
});

it('skips the lines of NDJSON that have no document or no key', async () => {
  const lines = [
    '{"a":{"b":"x"}}',
    '',
    '{"a":',
    '{"a":{"b":null}}',
    '{"a":{"b":"\\ud83d"}}',
    '{"a.b":-1.50}',
  ];
  expect(await read('ndjson', lines.join('\r\n'), { key: 'a.b' })).toEqual([
    `1 x ${lines[0]}`,
    expect.stringContaining('3 it is not valid JSON'),
    expect.stringContaining('4 it has no key'),
    expect.stringContaining('5 its key in a.b has a lone surrogate'),
    `6 -1.50 ${lines[5]}`,
  ]);
});

it('composes different keys from different fields', async () => {
  const lines = ['{"a":"x/y","b":"z"}', '{"a":"x","b":"y/z"}', '{"a":"x%2Fy","b":1}', '{"a":"x"}'];
  expect(await read('ndjson', lines.join('\n'), { key: 'a,b' })).toEqual([
    `1 x%2Fy/z ${lines[0]}`,
    `2 x/y%2Fz ${lines[1]}`,
    `3 x%252Fy/1 ${lines[2]}`,
    expect.stringContaining('4 it has no key: b must be'),
  ]);
});

it('gives each column of CSV one type', async () => {
  const text = 'id,a,b,__proto__\r\n007,1.10,01,true\r\n2,3,x,\r\n3,x\r\n4,,"",false\r\n';
  expect(await read('csv', text)).toEqual([
    '2 007 {"id":"007","a":1.10,"b":"01","__proto__":true}',
    '3 2 {"id":"2","a":3,"b":"x"}',
    '4 it has 2 fields, and the header has 4',
    '5 4 {"id":"4","b":"","__proto__":false}',
  ]);
  expect(await read('csv', 'id,a\n1,true', { key: 'id', strings: true })).toEqual([
    '2 1 {"id":"1","a":"true"}',
  ]);
  await expect(read('csv', 'ID,a\n1,2')).rejects.toThrow('no column "id"');
  await expect(read('csv', 'id,a,a\n1,2,3')).rejects.toThrow('the column "a" twice');
});

it('writes no empty line for a null or missing value in the only column of CSV', async () => {
  expect(await write('csv', ['{"a":1}', '{"a":null}', '{}'])).toBe('a\n1\n""\n""\n');
});

it.each(FORMATS)(
  'reads what it has written as %s, also more than waits in memory',
  FULL_SCALE_ONLY,
  async (format) => {
    const documents = [
      ...Array.from({ length: 5 }, (_, id) => `{"id":"k${id}","s":"${'x'.repeat(900_000)}"}`),
      String.raw`{"id":"a","s":"1,\"2\"\r\n3","n":12345678901234567890.10}`,
      '{"id":"b","s":"true","10":false}',
      '{"id":"c","s":""}',
      '{"id":"d","letter":"x","nested":{"a":[1]}}',
    ];
    const records = await read(format, await write(format, documents));
    expect(records.map((record) => record.slice(record.indexOf('{')))).toEqual(documents);
    expect(await read(format, await write(format, []))).toEqual([]);
  },
);

it('exports a document only if its field can have the key', () => {
  const exported = (text: string, contentType = 'application/json'): string =>
    toDocument({ key: Buffer.from('7'), bytes: Buffer.from(text), contentType } as Row, 'id', 'json');
  expect(['{ }', '{"a":1}', '{"id":7}'].map((text) => exported(text))).toEqual([
    '{"id":"7" }',
    '{"id":"7","a":1}',
    '{"id":7}',
  ]);
  expect(() => exported('{"id":8}')).toThrow('another value in id');
  expect(() => exported('[]')).toThrow('not a JSON object');
  expect(() => exported('{}', 'text/plain')).toThrow('not a JSON object');
});

it.each([1, 65_536])('reads CSV with mixed line ends in chunks of %i bytes', async (size) => {
  for (const text of ['n,id\n1,a\r\n2,b\r\n', 'n,id\r\n1,a\n2,b\n', 'n,id\r1,a\r2,"b"\r\n'])
    expect(await read('csv', text, { key: 'id' }, size)).toEqual([
      '2 a {"n":1,"id":"a"}',
      '3 b {"n":2,"id":"b"}',
    ]);
});

it.each(['\n', '\r\n'])('counts %j as one line, also inside of a field', async (end) => {
  const text = 'id,a\n1,"x\ny"\n\n2,"x\ny"\n,bad\n'.replaceAll('\n', end);
  expect((await read('csv', text)).map((record) => record[0])).toEqual(['3', '6', '7']);
  await expect(read('csv', `${text}3,"x"y`)).rejects.toThrow('at line 8');
});

it('keeps a carriage return at the end of a field of CSV', async () => {
  const document = String.raw`{"id":"a\r","s\r":"5\r"}`;
  const [record] = await read('csv', await write('csv', [document]));
  expect(record).toContain(document);
});

it('refuses to write a lone surrogate as CSV, unless it stays escaped', async () => {
  await expect(write('csv', ['{"s":1}', String.raw`{"s":"x\ud83d"}`])).rejects.toThrow('row 2');
  await expect(write('csv', [String.raw`{"\uDC00":1}`])).rejects.toThrow('lone surrogate');
  expect(await write('csv', [String.raw`{"a":["\ud83d"],"s":"\ud83d\ude00"}`])).toContain('😀');
});

it('adds a key at its path in JSON, and as a column in CSV', () => {
  const exported = (text: string, format: Format = 'json'): string =>
    toDocument(
      { key: Buffer.from('7'), bytes: Buffer.from(text), contentType: 'application/json' } as Row,
      '_id.$oid',
      format,
    );
  expect(exported('{"a":1.0}')).toBe('{"_id":{"$oid":"7"},"a":1.0}');
  expect(exported('{"a":1,"_id":{"b":2}}')).toBe('{"a":1,"_id":{"$oid":"7","b":2}}');
  expect(() => exported('{"_id":5}')).toThrow('another value in _id.$oid');
  expect(exported('{"_id":{"$oid":"7"}}', 'csv')).toBe('{"_id.$oid":"7","_id":{"$oid":"7"}}');
});

it('stores a CSV key that looks like a boolean as a string, so that the row can be exported again', async () => {
  expect(await read('csv', 'id,on\ntrue,true\nf,false\n')).toEqual([
    '2 true {"id":"true","on":true}',
    '3 f {"id":"f","on":false}',
  ]);
});

const LONG = 'x'.repeat(9_000_000);

it.each([
  ['ndjson', `{"id":1}\n{"id":"${LONG}"}\n{"id":3}\n{"id":"${LONG}"}`],
  ['json', `[{"id":1},\n{"id":"${LONG}],"},\n{"id":3},\n{"id":"${LONG}"}]`],
] as const)('skips a record of %s that is too long', FULL_SCALE_ONLY, async (format, text) => {
  expect(await read(format, text)).toEqual([
    '1 1 {"id":1}',
    '2 it has more than 8,388,608 characters',
    '3 3 {"id":3}',
    '4 it has more than 8,388,608 characters',
  ]);
});

it('names the first line of a record of CSV that is too long', FULL_SCALE_ONLY, async () => {
  const text = `id,a\n\n1,"x\r\ny"\n\n2,"\n\n${LONG}"\n3,z\n`;
  await expect(read('csv', text)).rejects.toThrow('line 6: the record has more than 4,194,304 bytes');
});

it('writes a row of CSV that is longer than an import takes', async () => {
  expect((await write('csv', [`{"a":"${LONG}"}`])).length).toBe(LONG.length + 3);
});

it.each([1, 65_536])('reads objects of several lines in chunks of %i bytes', async (size) => {
  const [first, second] = ['{\r\n\t"id": 1,\n"a": [\n{"id":2}\n], "s": "}{\\""\n}', '{"id":3}'];
  expect(await read('json', `\n${first}\n${second}\n`, { key: 'id' }, size)).toEqual([
    `2 1 ${first}`,
    `8 3 ${second}`,
  ]);
  await expect(read('json', `${first}\n{\n`)).rejects.toThrow('line 7: the file ends inside the object');
  await expect(read('json', `${first},`)).rejects.toThrow('line 6: there is text between the objects');
});

it.each(FORMATS)('says that %s lacks the values of SELECT * that are not JSON', async (format) => {
  using writer = new DocumentWriter(format, () => undefined);
  writer.declare(['_key', '_value']);
  writer.add('{"_key":"a","_value":{}}');
  writer.add('{"_key":"b"}');
  expect((await writer.end()).at(0)).toMatch(/not JSON \(1\).*holdfast export/);
});
