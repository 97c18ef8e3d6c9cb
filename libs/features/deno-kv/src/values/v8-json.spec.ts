import { deserialize, serialize } from 'node:v8';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { bigintOfV8, jsonOfV8 } from './v8-json.ts';

const hex = (digits: string): Uint8Array => Buffer.from(digits, 'hex');

it('reads what Deno 2.9.6 writes', () => {
  const object =
    'ff106f490a22017822016149022201624103490249046f220163307b01240003220173006304e900ac202201745422016e4e000000000000f8bf22036269674e00000000000070427b07';
  const value = { 5: 'x', a: 1, b: [1, 2, { c: null }], s: 'é€', t: true, n: -1.5, big: 2 ** 40 };
  expect(jsonOfV8(hex(object))).toBe(JSON.stringify(value));
  expect(jsonOfV8(hex('ff104e000000c00b5ae641'))).toBe('3000000000');
  expect(bigintOfV8(hex('ff105a10d20a1feb8ca954ab'))).toBe(12345678901234567890n);
});

it('gives any JSON value as JSON', async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ noUnicodeString: false }), (value) => {
      const copy: unknown = JSON.parse(JSON.stringify(value));
      expect(JSON.parse(jsonOfV8(serialize(copy)) ?? '')).toEqual(copy);
      // Arrays that were read and are written back have V8's sparse form.
      expect(JSON.parse(jsonOfV8(serialize(deserialize(serialize(copy)))) ?? '')).toEqual(copy);
    }),
  );
});

it('reads the sparse form of an array without holes', () => {
  expect(jsonOfV8(serialize(new Array(2).fill('x')))).toBe('["x","x"]');
  expect(jsonOfV8(serialize({ tags: structuredClone(['dev']) }))).toBe('{"tags":["dev"]}');
});

const shared = {};
it.each([
  ['a date', new Date(0)],
  ['a map', new Map()],
  ['undefined', { a: undefined }],
  ['negative zero', -0],
  ['infinity', [Number.POSITIVE_INFINITY]],
  // oxlint-disable-next-line no-sparse-arrays
  ['a hole', [1, , 2]],
  ['a hole at the end', Object.assign([1], { length: 2 })],
  ['a named property of a sparse array', Object.assign(new Array(1).fill(1), { a: 1 })],
  ['a named property of an array', Object.assign([1], { a: 1 })],
  ['one object twice', [shared, shared]],
  ['bytes', new Uint8Array(2)],
  ['a bigint inside', [1n]],
  ['deep nesting', Array.from({ length: 257 }).reduce((inner) => [inner], 1)],
])('has no JSON for %s', (_, value) => {
  expect(jsonOfV8(serialize(value))).toBeUndefined();
});

it('reads integers of any sign, up to 1,024 bits', () => {
  for (const value of [0n, -1n, 255n, -(2n ** 1000n)]) expect(bigintOfV8(serialize(value))).toBe(value);
  expect(bigintOfV8(serialize(2n ** 2000n))).toBeUndefined();
  expect(bigintOfV8(serialize(1))).toBeUndefined();
});

it('ends with any bytes, and leaves unknown versions alone', async () => {
  expect(jsonOfV8(hex('ff114902'))).toBeUndefined();
  const tags = fc.uint8Array({ maxLength: 40 });
  await fc.assert(
    fc.property(tags, (bytes) => {
      const json = jsonOfV8(Uint8Array.of(0xff, 15, ...bytes));
      if (json !== undefined) JSON.parse(json);
      bigintOfV8(Uint8Array.of(0xff, 15, ...bytes));
    }),
  );
});

it('converts values as deep as any other JSON value can be', () => {
  const deepest = Array.from({ length: 256 }).reduce((inner) => [inner], 1);
  expect(jsonOfV8(serialize(deepest))).toBe(JSON.stringify(deepest));
});

it('rejects a value with more elements than Deno can send', () => {
  expect(jsonOfV8(serialize(Array.from({ length: 65_536 }, () => 0)))).toHaveLength(2 * 65_536 + 1);
  expect(() => jsonOfV8(serialize(Array.from({ length: 65_537 }, () => 0)))).toThrow('at most 65536');
});
