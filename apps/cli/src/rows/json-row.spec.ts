import { Readable } from 'node:stream';
import type { Format } from '@holdfast/import';
import { decodeFileChunks } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { parseVerbatimJson } from '@holdfast/json';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toEntry, type JsonRow, jsonRow } from './json-row.ts';
import { createRowCsvWriter, formatLine, readEntries } from './row-format.ts';

const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 40 }).map((array) => Buffer.from(array)),
  fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
  fc.json().map((text) => Buffer.from(text)),
);
const row = fc.record({
  key: fc
    .oneof(
      fc.uint8Array({ minLength: 1, maxLength: 20 }).map((array) => Buffer.from(array)),
      bytes,
    )
    .filter((key) => key.length > 0),
  bytes,
  contentType: fc.constantFrom(
    'application/json',
    'text/plain',
    'text/csv; charset=utf-8',
    'image/png',
    '',
    'text/x; charset=latin1',
  ),
  revision: fc.integer({ min: 1, max: 2 ** 53 - 1 }),
  expiresAtMs: fc.option(fc.integer({ min: 1, max: 8.64e15 }), { nil: undefined }),
});

/** JSON can lose white space and repeated members without a change of its meaning. */
function sameValue(a: Buffer, b: Buffer, contentType: string): boolean {
  if (a.equals(b)) return true;
  if (!contentType.includes('json')) return false;
  return JSON.stringify(parseVerbatimJson(a.toString())) === JSON.stringify(parseVerbatimJson(b.toString()));
}

async function through(format: Format, text: string, encoding: BufferEncoding = 'utf8') {
  const entries = [];
  for await (const row of readEntries(
    format,
    decodeFileChunks(Readable.from([Buffer.from(text, encoding)]), 'input'),
    { unescapeFormulas: true },
  ))
    entries.push('entry' in row ? row.entry : expect.unreachable(row.reason));
  return entries;
}

describe('a row', () => {
  it('comes back from JSON as it was', async () => {
    await fc.assert(
      fc.property(row, fc.boolean(), (one, exact) => {
        const back = toEntry(parseVerbatimJson(JSON.stringify(jsonRow(one, exact))) as JsonRow);
        expect(back.key.equals(one.key)).toBe(true);
        expect(back.contentType).toBe(one.contentType);
        expect(back.expiresAtMs).toBe(one.expiresAtMs ?? Number.POSITIVE_INFINITY);
        expect(sameValue(back.bytes, one.bytes, exact ? '' : one.contentType)).toBe(true);
      }),
    );
  });

  it.each(['ndjson', 'csv'] as const)('comes back from %s as it was', async (format) => {
    await fc.assert(
      fc.property(fc.array(row, { maxLength: 5 }), fc.boolean(), async (rows, exact) => {
        const csv = format === 'csv' ? createRowCsvWriter(false) : undefined;
        const text = (csv?.formatHeader() ?? '') + rows.map((one) => formatLine(one, exact, csv)).join('');
        const back = await through(format, text);
        expect(back).toHaveLength(rows.length);
        for (const [i, one] of rows.entries()) {
          expect(back[i]?.key.equals(one.key)).toBe(true);
          expect(back[i]?.contentType).toBe(one.contentType);
          expect(
            back[i] !== undefined &&
              sameValue(back[i].bytes, one.bytes, format === 'csv' || exact ? '' : one.contentType),
          ).toBe(true);
        }
      }),
      { numRuns: scaled(200) },
    );
  });

  it.each([
    ['{}', 'it needs exactly one of key and key_base64url'],
    ['{"key":"a","key_base64url":"YQ","text":"x"}', 'it needs exactly one of key and key_base64url'],
    ['{"key":"a"}', 'it needs exactly one of value, text and base64'],
    ['{"key":"a","text":"x","base64":""}', 'it needs exactly one of value, text and base64'],
    ['{"key":"a","base64":"%"}', 'base64 is not valid base64'],
    ['{"key":1,"text":"x"}', 'key is not a string'],
    ['{"key":"a","text":"\\ud800"}', 'text has a lone surrogate'],
    ['{"key":"a","text":"x","content_type":1}', 'content_type is not a string'],
    ['{"key":"a","text":"x","expires_at":"2030-02-31T00:00:00Z"}', 'expires_at is not a valid time'],
    ['{"key":"a","text":"x","expires_at":"12/01/30"}', 'expires_at is not a valid time'],
    ['{"key":"a","text":"x","expires_at":1}', 'expires_at is not a valid time'],
    ['{"key":"a","text":"x","lease":7}', 'it has a lease'],
    ['null', 'it is not a JSON object'],
    ['7', 'it is not a JSON object'],
    ['{', 'it is not valid JSON'],
  ])('is not %s', async (text, reason) => {
    await expect(through('ndjson', `{"key":"a","text":"x"}\n${text}\n`)).rejects.toThrow(
      `line 2 is no row: ${reason}`,
    );
  });

  it.each([
    ['ndjson', '{"key":"a","text":"x"}\n{"key":"\xff","text":"x"}\n', 'line 2 is not valid UTF-8'],
    ['csv', 'key,value\na,\xc3', 'line 2 is not valid UTF-8'],
    ['ndjson', '{"key":"a","text":"x","ttl":5}\n', '"ttl" is unknown'],
    ['csv', 'key,value,expiresAt\na,x,1\n', '"expiresAt" is unknown'],
  ] as const)('is not altered to fit: %s %j', async (format, text, message) => {
    await expect(through(format, text, 'latin1')).rejects.toThrow(message);
  });

  it('keeps digits that a double cannot hold', () => {
    const text = '{"key":"a","value":[12345678901234567890,1.10,1e400,-0]}';
    expect(toEntry(parseVerbatimJson(text) as JsonRow).bytes.toString()).toBe(
      '[12345678901234567890,1.10,1e400,-0]',
    );
  });
});
