import { expect, it } from 'vitest';
import { fromExtendedJson, refuseExtendedJson } from './extended-json.ts';
import type { JsonRecord } from './json-records.ts';

async function* toRecords(text: string): AsyncGenerator<JsonRecord> {
  yield await Promise.resolve({ line: 1, text });
}

it.each([
  ['{"$oid":"65f1c0de0000000000000001"}', '"65f1c0de0000000000000001"'],
  ['{"$date":"2026-03-01T09:00:05Z"}', '"2026-03-01T09:00:05.000Z"'],
  ['{ "$date": "2026-03-01T09:00:05.1Z" }', '"2026-03-01T09:00:05.100Z"'],
  ['{"$date":"2026-03-01T10:00:05+0100"}', '"2026-03-01T09:00:05.000Z"'],
  ['{"$date":{"$numberLong":"-86400001"}}', '"1969-12-30T23:59:59.999Z"'],
  ['[{"$numberDecimal":"19.90"},{"$numberDouble":"1.5E+300"},{"$numberInt":"-1"}]', '[19.90,1.5E+300,-1]'],
  ['[9007199254740993,{"$numberLong":"9007199254740993"}]', '[9007199254740993,9007199254740993]'],
  [
    '{"$binary":{"base64":"AAECAwQFBgcICQoLDA0ODw==","subType":"04"}}',
    '"00010203-0405-0607-0809-0a0b0c0d0e0f"',
  ],
  ['{"$binary":{"base64":"AAE=","subType":"00"}}', '"AAE="'],
  ['{"$ref":"users","$id":{"$numberInt":"1"},"2":{},"1":[]}', '{"$ref":"users","$id":1,"2":{},"1":[]}'],
])('converts %s', async (given, plain) => {
  const records = await Array.fromAsync(fromExtendedJson(toRecords(`{"a":${given}}`)));
  expect(records).toEqual([{ line: 1, text: `{"a":${plain}}` }]);
});

it.each([
  '{"$numberDouble":"NaN"}',
  '{"$numberDecimal":"-Infinity"}',
  '{"$minKey":1}',
  '{"$date":"soon"}',
  '{"$date":"2026-02-30T00:00:00Z"}',
  '{"$date":"2026-03-01T09:00:05"}',
  '{"$date":"2026-03-01T09:00:05.0001Z"}',
  '{"$date":1.5}',
  '{"$date":0,"zone":"UTC"}',
  '{"$numberLong":123}',
  '{"$numberInt":"2147483648"}',
  '{"$oid":"x"}',
  '{"$binary":{"base64":"A?==","subType":"00"}}',
  '{"$timestamp":5}',
  '{"$undefined":false}',
])('refuses a record with %s', async (given) => {
  const records = await Array.fromAsync(fromExtendedJson(toRecords(`{"a":[${given}]}`)));
  expect(records).toEqual([
    { line: 1, reason: `${given} is not valid Extended JSON, or JSON has no such value` },
  ]);
});

it('stops at Extended JSON, but not at a text that quotes it', async () => {
  const read = (text: string): Promise<unknown> =>
    Array.fromAsync(refuseExtendedJson(toRecords(text), 'Convert it'));
  await expect(read('{"id":1,"at":{ "$date": "2026-03-01T09:00:05Z"}}')).rejects.toThrow(
    /^line 1: \$date .* Convert it$/,
  );
  expect(await read(JSON.stringify({ note: '{"$oid":"01"}' }))).toHaveLength(1);
});
