import { compareBytes, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ORDERED_BYTES_MAX, OrderedWriter } from './ordered-writer.ts';

const ordered = (json: string | undefined, descending = false): Uint8Array => {
  const writer = new OrderedWriter();
  if (json === undefined) writer.missing(descending);
  else writer.value(utf8(json), 0, descending);
  return writer.view().slice();
};

/** Groups in ascending order. The values of a group are equal. */
const ORDER: readonly (readonly (string | undefined)[])[] = [
  [undefined],
  ['null'],
  ['false'],
  ['true'],
  ['-1e400'],
  ['-123456789012345678901'],
  ['-123456789012345678900'],
  ['-100.5'],
  ['-100', '-1e2'],
  ['-1', '-1.0', '-0.1e1'],
  ['-0.5'],
  ['-1e-200'],
  ['-0', '0', '0.0', '-0.000e9', '0e-5'],
  ['1e-300'],
  ['1e-97'],
  ['1e-96'],
  ['0.001', '1e-3', '0.0010'],
  ['0.1'],
  ['0.11'],
  ['1', '1.0', '1e0', '10e-1', '0.01E+2'],
  ['1.5'],
  ['2'],
  ['9'],
  ['10', '1e1'],
  ['9007199254740992'],
  ['9007199254740993'],
  ['9007199254740993.5'],
  ['1e96'],
  ['1e97'],
  ['1e300'],
  ['1e400'],
  ['""'],
  ['"\\u0000"'],
  ['"\\u0000a"'],
  ['"B"'],
  ['"a"', '"\\u0061"'],
  ['"a\\u0000"'],
  ['"a\\u0000b"'],
  ['"ab"'],
  ['"é"'],
  ['"\uFFFD"'],
  ['"\u{1F600}"', '"\\ud83d\\ude00"'],
  ['[]', '[ ]'],
  ['[null]'],
  ['[1]', '[1.0]'],
  ['[1,"a"]'],
  ['[1,[]]'],
  ['[2]'],
  ['{}'],
  ['{"a":1}', '{ "a" : 1.0 }', '{"a":3,"a":1}'],
  ['{"a":1,"b":2}', '{"b":2,"a":1}'],
  ['{"a":2}'],
  ['{"b":0}'],
];

describe('values as ordered bytes', () => {
  it('keep the order of the values, equal ones among them', () => {
    const rows = ORDER.flatMap((row, rank) => row.map((json) => ({ json, rank, bytes: ordered(json) })));
    for (const a of rows) {
      for (const b of rows) {
        const sign = Math.sign(compareBytes(a.bytes, b.bytes));
        expect(sign, `${a.json} beside ${b.json}`).toBe(Math.sign(a.rank - b.rank));
      }
    }
  });

  it('turn the order around', () => {
    const bytes = ORDER.map(([json]) => ordered(json, true));
    for (let i = 1; i < bytes.length; i++) expect(compareBytes(bytes[i - 1], bytes[i])).toBeGreaterThan(0);
  });

  it('agree with JavaScript about numbers, and are never a prefix of each other', async () => {
    const number = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.integer());
    await fc.assert(
      fc.property(number, number, (a, b) => {
        const [left, right] = [ordered(JSON.stringify(a)), ordered(JSON.stringify(b))];
        expect(Math.sign(compareBytes(left, right))).toBe(Math.sign(a - b));
        const shorter = Math.min(left.length, right.length);
        if (a !== b) expect(left.subarray(0, shorter)).not.toEqual(right.subarray(0, shorter));
      }),
      { numRuns: scaled(2000) },
    );
  });

  it('are equal exactly when the values are', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 3 }), fc.jsonValue({ maxDepth: 3 }), (a, b) => {
        const [left, right] = [ordered(JSON.stringify(a)), ordered(JSON.stringify(b))];
        const isCut = Math.max(left.length, right.length) === ORDERED_BYTES_MAX;
        if (!isCut) expect(compareBytes(left, right) === 0).toBe(sorted(a) === sorted(b));
      }),
      { numRuns: scaled(2000) },
    );
  });

  it('are cut and marked when they are too long', () => {
    const writer = new OrderedWriter();
    writer.value(utf8(JSON.stringify('x'.repeat(ORDERED_BYTES_MAX - 3))), 0);
    expect([writer.length, writer.isCut]).toEqual([ORDERED_BYTES_MAX, false]);
    writer.clear();
    writer.value(utf8(JSON.stringify('x'.repeat(ORDERED_BYTES_MAX - 2))), 0);
    writer.value(utf8('1'), 0);
    expect([writer.length, writer.isCut]).toEqual([ORDERED_BYTES_MAX + 5, true]);
  });

  it('take time for their length, not for their length on each level', FULL_SCALE_ONLY, () => {
    const json = utf8(`${'{"a":'.repeat(200)}[${'1,'.repeat(10_000)}1]${'}'.repeat(200)}`);
    let reads = 0;
    const counted = new Proxy(json, {
      get(target, name) {
        reads++;
        return name === 'subarray' ? target.subarray.bind(target) : (Reflect.get(target, name) as unknown);
      },
    });
    new OrderedWriter(Number.POSITIVE_INFINITY).value(counted, 0);
    expect(reads).toBeLessThan(40 * json.length);
  });
});

/** The text of a value with sorted members, and 0 for -0. */
function sorted(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) => {
    if (inner === 0) return 0;
    if (typeof inner !== 'object' || inner === null || Array.isArray(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

it('truncates a large object to the beginning of its complete form', async () => {
  const name = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\n'), maxLength: 3 });
  const members = fc.array(fc.tuple(name, fc.constantFrom(true, null, 7)), { maxLength: 80, size: 'max' });
  await fc.assert(
    fc.property(members, fc.integer({ min: 1, max: 60 }), (list, bytesMax) => {
      const json = utf8(`{${list.map(([key, value]) => `${JSON.stringify(key)}:${value}`).join(',')}}`);
      const [whole, cut] = [new OrderedWriter(Number.POSITIVE_INFINITY), new OrderedWriter(bytesMax)];
      whole.value(utf8(JSON.stringify(Object.fromEntries(list))), 0);
      cut.value(json, 0);
      expect(cut.view()).toEqual(whole.view().subarray(0, bytesMax));
    }),
    { numRuns: scaled(500) },
  );
});
