import { deserialize, serialize } from 'node:v8';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type KvValue, ValueEncoding } from '../messages.ts';
import { kvValueSteps, type StoredForm, toStoredForm } from './stored-form.ts';

function toKvValue(stored: StoredForm): KvValue {
  const steps = kvValueSteps(stored);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

const v8 = (value: unknown): KvValue => ({ encoding: ValueEncoding.v8, data: serialize(value) });
const u64 = (digits: string): KvValue => ({ encoding: ValueEncoding.u64, data: Buffer.from(digits, 'hex') });
const shown = (value: KvValue): string => {
  const { contentType, value: stored } = toStoredForm(value);
  return `${Buffer.from(contentType).toString()}: ${Buffer.from(stored).toString('latin1')}`;
};

it('stores a value as what it is', () => {
  expect(shown(v8({ name: 'Ada' }))).toBe('application/json: {"name":"Ada"}');
  expect(shown(v8({ id: 2n ** 60n }))).toBe('application/json: {"id":1152921504606846976}');
  expect(shown(v8(12n))).toBe('application/json; type=bigint: 12');
  expect(shown(u64('ffffffffffffffff'))).toBe('application/json; type=u64: 18446744073709551615');
  expect(shown({ encoding: ValueEncoding.bytes, data: utf8('raw') })).toBe('application/octet-stream: raw');
  expect(shown(v8(new Date(0)))).toMatch(/^application\/octet-stream; type=v8: /);
});

it.each([
  ['object', { a: [1, 'é', null, { __proto__: null, b: -1.5 }] }],
  ['long text', 'x'.repeat(70_000)],
  ['lone surrogate', '\ud800'],
  ['number beyond 2^53', 2 ** 53],
  ['bigint', -(2n ** 100n)],
  ['bigints in an object', { large: -(2n ** 53n), list: [10n ** 18n] }],
  ['a small bigint in an object', { id: 5n }],
  ['date', new Date(5)],
  ['map', new Map([[{ a: 1 }, new Set([Number.NaN])]])],
])('returns a %s', (_, value) => {
  const { encoding, data } = toKvValue(toStoredForm(v8(value)));
  expect([encoding, deserialize(data)]).toEqual([ValueEncoding.v8, value]);
});

it('gives the values of other clients as what they are', () => {
  const of = (contentType: string, text: string): unknown => {
    const { encoding, data } = toKvValue({ contentType: utf8(contentType), value: utf8(text) });
    return encoding === ValueEncoding.v8 ? (deserialize(data) as unknown) : Buffer.from(data).toString();
  };
  expect(of('application/problem+json; charset=utf-8', '{"a":1}')).toEqual({ a: 1 });
  expect(of('text/plain; charset=utf-8', 'words')).toBe('words');
  expect(of('application/json', '106242075399214372653')).toBe(106242075399214372653n);
  expect(() => of('application/json', '{"at":1735689600.123456789}')).toThrow('more digits');
  for (const type of ['application/json', 'application/json; type=u64', 'image/png', '']) {
    expect(toKvValue({ contentType: utf8(type), value: utf8('no number') }).encoding).toBe(
      ValueEncoding.bytes,
    );
  }
});

it(
  'returns JSON with as many members and elements as Deno KV may write, and rejects more before parsing them',
  FULL_SCALE_ONLY,
  () => {
    const read = (value: unknown) =>
      toKvValue({ contentType: utf8('application/json'), value: utf8(JSON.stringify(value, undefined, 1)) });
    const largest = Array.from({ length: 32_768 }, () => ({ ',[{': [] }));
    expect(toStoredForm(v8(largest)).contentType).toEqual(utf8('application/json'));
    expect(read(largest).encoding).toBe(ValueEncoding.v8);
    expect(() => read([...largest, 1])).toThrow('at most 65536 members and elements');
  },
);

it('returns text in another character set than UTF-8 as bytes', () => {
  const value = utf8('abc');
  const read = (type: string) => toKvValue({ contentType: utf8(type), value }).encoding;
  expect(read('text/plain; charset=utf-16le')).toBe(ValueEncoding.bytes);
  expect(read('text/plain; charset="UTF-8"')).toBe(ValueEncoding.v8);
});

const storedJson = (text: string) => ({ contentType: utf8('application/json'), value: utf8(text) });

it('rejects an integer of more than 1,000 digits without converting it', () => {
  const longest = `-${'9'.repeat(1000)}`;
  expect(deserialize(toKvValue(storedJson(longest)).data)).toBe(BigInt(longest));
  const convert = vi.spyOn(globalThis, 'BigInt');
  onTestFinished(() => convert.mockRestore());
  for (const digits of [1001, 1_000_000]) {
    expect(() => toKvValue(storedJson(`{"n":${'9'.repeat(digits)}}`))).toThrow('more than 1000 digits');
  }
  expect(convert).not.toHaveBeenCalled();
});

it('converts many members whose names are indexes in steps, without creating their objects', () => {
  const text = `[${'{"1023":0},'.repeat(31_999)}{"1023":0}]`;
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  expect([...kvValueSteps(storedJson(text))].length).toBeGreaterThan(text.length / 10_000);
  expect(parse.mock.calls.length).toBe(0);
  expect(deserialize(toKvValue(storedJson('[{"1023":0}]')).data)).toEqual([{ 1023: 0 }]);
});

it.each([
  ['small', ''],
  ['large', ' '.repeat(17_000)],
])('returns what JSON.parse returns for a %s document', async (_, padding) => {
  const check = (text: string): void =>
    expect(deserialize(toKvValue(storedJson(text + padding)).data)).toEqual(JSON.parse(text));
  check('{"a":[1,{"b":2,"b":3}],"7":1,"c":0,"\\u0061":"x","7":[],"__proto__":{"d":"é"}}');
  check('[-0,-2147483648,2147483647,2147483648,1e300,"\\ud800","€😀"]');
  check(JSON.stringify(Array.from({ length: 20_000 }, (_, i) => i / 2)));
  check(JSON.stringify(Array.from({ length: 300 }, (_, i) => 'x'.repeat(i) + (i % 3 === 0 ? 'é' : ''))));
  const values = fc.jsonValue({ stringUnit: 'binary' });
  await fc.assert(
    fc.property(values, fc.nat(2), (value, indent) => {
      const text = ` ${JSON.stringify(value, undefined, indent)} `;
      // Long integers become a `bigint`.
      fc.pre(!/(?<![.\d])\d{16}/.test(text));
      check(text);
    }),
    { numRuns: scaled(300) },
  );
});
