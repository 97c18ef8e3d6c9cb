import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseExactJson, stringifyExactJson } from './exact-json.ts';

it.each([false, true])(
  'a name with an escape sequence is not taken for an earlier name with a backslash (bigint: %s)',
  async (bigint) => {
    const name = fc.string({ unit: fc.constantFrom('\\', 'n', '\n', '"', '1', '__proto__'), maxLength: 2 });
    const document = fc.dictionary(
      name,
      fc.oneof(name, fc.dictionary(name, fc.array(fc.constant(1234567890123456)))),
    );
    await fc.assert(
      fc.property(document, (value) => {
        const text = JSON.stringify(value, null, 1);
        expect(JSON.stringify(parseExactJson(text, bigint), null, 1)).toBe(text);
      }),
      { numRuns: scaled(500) },
    );
  },
);

describe('a number', () => {
  it.each([
    '0',
    '-0.0',
    '1e3',
    '9007199254740992',
    '106242075399214370000',
    '1e300',
    '5e-324',
    '100000000000000000000000000',
    // What other languages write for 0.1 and for 2^60 as a double.
    '0.10000000000000001',
    '1.1529215046068470e+18',
  ])('%s is read', (text) => {
    expect(parseExactJson(`{"n":${text}}`)).toEqual({ n: Number(text) });
  });

  it.each([
    '9007199254740993',
    '106242075399214372653',
    // A double holds it, and JavaScript writes 1152921504606847000.
    '1152921504606846976',
    '-12345678901234567.89',
    '0.12345678901234567890123',
    '1e400',
    '1e-400',
    `1${'0'.repeat(200)}1.5`,
  ])('%s would be another one', (text) => {
    for (const around of [text, `[${text}]`, `{"a":"\\\\\\"","n": ${text} }`]) {
      expect(() => parseExactJson(around)).toThrow(RangeError);
    }
  });

  it('is none inside of a string', () => {
    const text = String.raw`{"card":"4111111111111111111","hex":"a1e234","tail\\":"\" 9007199254740993, \\"}`;
    expect(parseExactJson(text)).toEqual(JSON.parse(text));
  });
});

it('a number as long as a value is scanned only once', () => {
  const zeros = '0'.repeat(1 << 20);
  expect(() => parseExactJson(`1${zeros}1`)).toThrow(RangeError);
  expect(() => parseExactJson(`0.1${zeros}1`)).toThrow(RangeError);
  expect(parseExactJson(`1.${zeros}`)).toBe(1);
});

it('whole numbers are read as what they are, or refused', async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: -(2n ** 70n), max: 2n ** 70n }), fc.jsonValue(), (number, other) => {
      const text = stringifyExactJson([other, number], true) ?? '';
      expect(text.endsWith(`,${number}]`)).toBe(true);
      const [, exact] = parseExactJson(text, true) as [unknown, number | bigint];
      expect(BigInt(exact)).toBe(number);
      expect(typeof exact).toBe(Number.isSafeInteger(Number(number)) ? 'number' : 'bigint');
      let read: unknown;
      try {
        [, read] = parseExactJson(text) as [unknown, unknown];
      } catch {
        return;
      }
      expect(JSON.stringify(read)).toBe(String(number));
    }),
  );
});

it('every double comes back as it was', async () => {
  await fc.assert(
    fc.property(fc.double({ noDefaultInfinity: true, noNaN: true }), (double) => {
      // JavaScript writes -0 without its sign.
      const number = double === 0 ? 0 : double;
      expect(parseExactJson(JSON.stringify(number))).toBe(number);
      expect(parseExactJson(number.toExponential(16))).toBe(number);
    }),
  );
});

it.each([Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY])('%s is refused', (number) => {
  for (const value of [number, { price: [null, number] }, { toJSON: () => number }]) {
    expect(() => stringifyExactJson(value)).toThrow(RangeError);
    expect(() => stringifyExactJson(value, true)).toThrow(RangeError);
  }
  expect(stringifyExactJson({ null: null, price: 1 })).toBe('{"null":null,"price":1}');
});

it.each([
  [{ bytes: Buffer.of(1) }],
  [[undefined]],
  [[() => 1]],
  [[{ toJSON: () => undefined }]],
  [
    new (class {
      #n = 1;
      get n(): number {
        return this.#n;
      }
    })(),
  ],
  [[Object(Number.NaN)]],
])('refuses to write %o, which would be read back as something else', (value) => {
  expect(() => stringifyExactJson(value)).toThrow(RangeError);
});
